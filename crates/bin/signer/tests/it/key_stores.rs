//! Keys in a keystore and in SoftHSM.

use std::{fs, process::Output};

use ande_signing::remote_signer::{Call, Response};

use crate::harness::{Signer, denied, prevote, validator_key};

const SOFTHSM: &str = "/usr/lib/softhsm/libsofthsm2.so";
/// While a file with this name exists, the strict token rejects private keys.
const NO_IMPORTS: &str = "no-imports";

/// Creates a token, and returns the options of `init` that use it with this PIN.
async fn token(signer: &Signer, pin: &str) -> Vec<String> {
    let tokens = signer.root.path().join("tokens");
    fs::create_dir(&tokens).unwrap();
    let settings = format!("directories.tokendir = {}\n", tokens.display());
    fs::write(signer.root.path().join("softhsm2.conf"), settings).unwrap();
    let mut create = signer.command("softhsm2-util");
    create.args("--init-token --free --label ande --pin 1234 --so-pin 5678".split(' '));
    assert!(create.output().await.unwrap().status.success());
    let pin = signer.secret("pin", &format!("{pin}\n"));
    ["--pkcs11-module", SOFTHSM, "--token", "ande", "--pin-file", &pin].map(str::to_owned).into()
}

/// Like [`token`], with a module that enforces the rules in `strict_token.c`.
async fn strict_token(signer: &Signer) -> Vec<String> {
    let module = signer.root.path().join("strict.so");
    let mut compile = signer.command("cc");
    compile.args(["-shared", "-fPIC", "tests/it/strict_token.c", "-ldl", "-o"]).arg(&module);
    compile.arg(format!("-DSOFTHSM={SOFTHSM:?}"));
    compile.arg(format!("-DNO_IMPORTS={:?}", signer.root.path().join(NO_IMPORTS)));
    assert!(compile.status().await.unwrap().success());
    let mut options = token(signer, "1234").await;
    options[1] = module.to_str().unwrap().to_owned();
    options
}

/// Counts the keys in the signer's token, each half of a pair by itself.
fn stored_objects(signer: &Signer) -> usize {
    let token = fs::read_dir(signer.root.path().join("tokens")).unwrap().next().unwrap().unwrap();
    let files = fs::read_dir(token.path()).unwrap().map(|file| file.unwrap().path());
    files
        .filter(|it| {
            it.extension().is_some_and(|it| it == "object") && !it.ends_with("token.object")
        })
        .count()
}

fn words(options: &[String]) -> Vec<&str> {
    options.iter().map(String::as_str).collect()
}

#[track_caller]
pub fn fails(output: &Output, code: i32, words: &str) {
    let said = String::from_utf8_lossy(&output.stderr);
    assert!(
        output.status.code() == Some(code) && said.contains(words),
        "{}: {said}",
        output.status
    );
}

/// A token's signatures are random, and half of them need normalising.
async fn signs_and_repeats(signer: &mut Signer) {
    let mut node = signer.active_client().await;
    for height in 1..40 {
        node.vote(prevote(height, 1)).await.unwrap();
    }
    let last = node.vote(prevote(40, 1)).await;
    signer.kill().await;
    signer.start(&[]);
    let mut node = signer.active_client().await;
    assert_eq!(node.vote(prevote(40, 1)).await, last);
    assert_eq!(node.vote(prevote(40, 2)).await, None);
}

#[tokio::test]
async fn a_key_that_the_token_created_signs_and_cannot_leave() {
    let mut signer = Signer::blank();
    let options = token(&signer, "1234").await;
    signer.init(&[&words(&options)[..], &["--new-key"]].concat()).await;
    assert_ne!(signer.validator, validator_key().address());
    signer.start(&[]);
    signs_and_repeats(&mut signer).await;
    fails(&signer.run(&["allow-export"]).await, 1, "cannot leave a PKCS#11 token");
    fails(&signer.run(&["run"]).await, 1, "another signer uses");
}

#[tokio::test]
async fn an_imported_key_signs_in_the_token_and_again_after_the_token_was_away() {
    let mut signer = Signer::blank();
    let options = token(&signer, "1234").await;
    signer.init(&words(&options)).await;
    signer.start(&[]);
    assert!(matches!(signer.client().await.import(&validator_key(), vec![]).await, Response::Done));
    assert!(!signer.dir().join("validator.key").exists());
    signs_and_repeats(&mut signer).await;

    let mut node = signer.active_client().await;
    let [tokens, away] = ["tokens", "away"].map(|name| signer.root.path().join(name));
    fs::rename(&tokens, &away).unwrap();
    denied(node.call(Call::Vote(prevote(41, 1))).await, "token cannot sign");
    denied(node.claim().await, "token cannot sign");
    fs::rename(&away, &tokens).unwrap();
    assert!(matches!(node.claim().await, Response::Done));
    assert!(node.vote(prevote(41, 2)).await.is_some());
}

#[tokio::test]
async fn a_key_moves_into_a_token_that_wants_the_private_key_first() {
    let mut signer = Signer::blank();
    let options = strict_token(&signer).await;
    signer.init(&words(&options)).await;
    signer.start(&[]);
    let mut node = signer.client().await;
    assert!(matches!(node.call(Call::CheckImport).await, Response::Done));
    assert_eq!(stored_objects(&signer), 0, "the throwaway key is deleted");
    assert!(matches!(node.import(&validator_key(), vec![]).await, Response::Done));
    assert!(matches!(node.call(Call::CheckImport).await, Response::Done));
    assert_eq!(stored_objects(&signer), 2);
    signs_and_repeats(&mut signer).await;
}

#[tokio::test]
async fn a_token_that_rejects_imports_is_found_without_the_validator_key() {
    let mut signer = Signer::blank();
    let options = strict_token(&signer).await;
    let rule = signer.secret(NO_IMPORTS, "");
    fails(&signer.try_init(&words(&options)).await, 1, "--new-key");
    fs::remove_file(rule).unwrap();
    signer.init(&words(&options)).await;
    signer.secret(NO_IMPORTS, "");
    signer.start(&[]);
    denied(signer.client().await.call(Call::CheckImport).await, "does not accept an imported key");
    assert_eq!(stored_objects(&signer), 0);
}

#[tokio::test]
async fn a_wrong_pin_module_or_password_is_named() {
    let signer = Signer::blank();
    let mut options = token(&signer, "9999").await;
    fails(&signer.try_init(&words(&options)).await, 77, "rejected the PIN");
    options[3] = "other".into();
    fails(&signer.try_init(&words(&options)).await, 1, "no token \"other\"");
    options[1] = "/missing.so".into();
    fails(&signer.try_init(&words(&options)).await, 1, "cannot load pkcs11.module");
    fails(&signer.try_init(&["--password-file", "/missing"]).await, 77, "no such password");
    let weak = signer.secret("weak", "a");
    fails(&signer.try_init(&["--password-file", &weak]).await, 77, "too easy to guess");
    fails(&signer.run(&["run"]).await, 1, "ande-signer init");
}

#[tokio::test]
async fn an_imported_key_is_encrypted_if_the_signer_has_a_password() {
    let mut signer = Signer::blank();
    let password = signer.secret("password", "correct horse\n");
    signer.init(&["--password-file", &password]).await;
    fails(&signer.try_init(&[]).await, 1, "exists");
    signer.start(&[]);
    assert!(matches!(signer.client().await.import(&validator_key(), vec![]).await, Response::Done));
    let stored = fs::read_to_string(signer.dir().join("validator.key")).unwrap();
    assert!(ande_signing::keys::is_keystore(&stored));
    signs_and_repeats(&mut signer).await;
}
