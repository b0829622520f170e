/* SoftHSM with two rules of hardware tokens. Like a YubiHSM 2, it rejects a public key while it has no private key.
 * While the file NO_IMPORTS exists, it rejects private keys too. The few PKCS#11 types are declared here, so that
 * the test needs no headers. */
#include <dlfcn.h>
#include <unistd.h>

typedef unsigned long word;
typedef struct { word type; void *value; word length; } attribute;
/* CK_FUNCTION_LIST: a padded version, and the functions in the order of the standard. */
typedef struct { word version; void *functions[68]; } function_list;

enum { CREATE_OBJECT = 20, FIND_INIT = 26, FIND = 27, FIND_FINAL = 28 };
enum { CKA_CLASS = 0, CKO_PUBLIC_KEY = 2, CKO_PRIVATE_KEY = 3, CKR_GENERAL_ERROR = 5, CKR_VALUE_INVALID = 0x13 };

static function_list own, *real;
#define CALL(index, ...) ((word (*)(__VA_ARGS__))real->functions[index])

static word create(word session, attribute *wanted, word count, word *made) {
  word class = CKO_PRIVATE_KEY, key, found = 0;
  attribute query = {CKA_CLASS, &class, sizeof class};
  if (access(NO_IMPORTS, F_OK) == 0) return CKR_VALUE_INVALID;
  CALL(FIND_INIT, word, attribute *, word)(session, &query, 1);
  CALL(FIND, word, word *, word, word *)(session, &key, 1, &found);
  CALL(FIND_FINAL, word)(session);
  for (word i = 0; i < count; i++) {
    if (!found && wanted[i].type == CKA_CLASS && *(word *)wanted[i].value == CKO_PUBLIC_KEY) return CKR_VALUE_INVALID;
  }
  return CALL(CREATE_OBJECT, word, attribute *, word, word *)(session, wanted, count, made);
}

word C_GetFunctionList(function_list **list) {
  void *module = dlopen(SOFTHSM, RTLD_NOW | RTLD_LOCAL | RTLD_DEEPBIND);
  if (!module) return CKR_GENERAL_ERROR;
  ((word (*)(function_list **))dlsym(module, "C_GetFunctionList"))(&real);
  own = *real;
  own.functions[CREATE_OBJECT] = create;
  *list = &own;
  return 0;
}
