//! Keys between the tool, wallets and OpenSSL.

use std::{
    io::Write as _,
    os::unix::fs::PermissionsExt as _,
    path::Path,
    process::{Command, Output, Stdio},
};

use ande_devnet::foundry_binary;
use serde_json::Value;

const DIGITS: &str = "ac0974bec39a17e36ba4a6b4d238ff944bacb478cbed5efcae784d7bf4f2ff80";
const ADDRESS: &str = "0xf39fd6e51aad88f6f4ce6ab8827279cfffb92266";
const PASSWORD: &str = "correct horse";

/// A directory of one test, with a password in it.
struct KeyDir(tempfile::TempDir);

impl KeyDir {
    fn new() -> Self {
        let dir = Self(tempfile::tempdir().unwrap());
        dir.write("password", &format!("{PASSWORD}\n"), 0o600);
        dir
    }

    fn write(&self, name: &str, text: &str, mode: u32) {
        let file = self.0.path().join(name);
        std::fs::write(&file, text).unwrap();
        std::fs::set_permissions(&file, std::fs::Permissions::from_mode(mode)).unwrap();
    }

    fn mode(&self, name: &str) -> u32 {
        std::fs::metadata(self.0.path().join(name)).unwrap().permissions().mode() & 0o777
    }

    fn text(&self, name: &str) -> String {
        std::fs::read_to_string(self.0.path().join(name)).unwrap()
    }

    fn run(&self, program: &Path, line: &str, env: &[(&str, &str)], input: &str) -> Output {
        let mut command = Command::new(program);
        command
            .args(line.split_whitespace())
            .current_dir(self.0.path())
            .env_remove("ANDE_PASSWORD_FILE")
            .env_remove("ANDE_KEYSTORE_PASSWORD")
            .envs(env.iter().copied())
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped());
        let mut child = command.spawn().unwrap();
        child.stdin.take().unwrap().write_all(input.as_bytes()).unwrap();
        child.wait_with_output().unwrap()
    }

    fn tried(&self, line: &str, env: &[(&str, &str)], input: &str) -> Output {
        self.run(Path::new(env!("CARGO_BIN_EXE_ande")), line, env, input)
    }

    /// Runs `ande keys` with words; its answer.
    fn keys(&self, line: &str) -> Value {
        self.keys_with(line, &[], "")
    }

    fn keys_with(&self, line: &str, env: &[(&str, &str)], input: &str) -> Value {
        let output = self.tried(&format!("keys {line} --json"), env, input);
        let said = String::from_utf8_lossy(&output.stderr).into_owned();
        assert!(output.status.success(), "{line}: {said}");
        assert!(!String::from_utf8_lossy(&output.stdout).contains(DIGITS), "a secret is shown");
        serde_json::from_slice(&output.stdout).unwrap()
    }

    /// What `ande keys` says against these words.
    fn refused(&self, line: &str) -> String {
        let output = self.tried(&format!("keys {line}"), &[], "");
        assert!(!output.status.success(), "{line}");
        String::from_utf8_lossy(&output.stderr).into_owned()
    }

    /// Runs `cast wallet` with words; what it printed.
    fn cast(&self, line: &str) -> String {
        let cast = foundry_binary("cast").unwrap();
        let env = [("CAST_UNSAFE_PASSWORD", PASSWORD), ("CAST_PASSWORD", PASSWORD)];
        let output = self.run(&cast, &format!("wallet {line}"), &env, "");
        let said = String::from_utf8_lossy(&output.stderr).into_owned();
        assert!(output.status.success(), "{line}: {said}");
        String::from_utf8_lossy(&output.stdout).into_owned()
    }
}

#[test]
fn a_keystore_of_ours_is_opened_by_cast() {
    let dir = KeyDir::new();
    dir.write("validator.key", DIGITS, 0o600);
    let import = "import --file validator.key --to-keystore --out owner.json";
    let written = dir.keys(&format!("{import} --password-file password"));
    assert_eq!((&written["form"], &written["validator"]), (&"keystore".into(), &ADDRESS.into()));
    assert_eq!(dir.mode("owner.json"), 0o600);
    let found = dir.cast("address --keystore owner.json --password-file password");
    assert_eq!(found.trim().to_lowercase(), ADDRESS);
    let found = dir.cast("decrypt-keystore owner.json --keystore-dir .");
    assert!(found.contains(DIGITS), "{found}");

    // As in a container whose files are read-only.
    let env = [("TMPDIR", "/nowhere")];
    let made = dir.keys_with("new --keystore made.json --password-file password", &env, "");
    let found = dir.cast("address --keystore made.json --password-file password");
    assert_eq!(made["validator"], found.trim().to_lowercase());
    let shown = dir.keys("inspect made.json --password-file password");
    assert_eq!(
        (&shown["form"], &shown["validator"]["address"]),
        (&made["form"], &made["validator"])
    );
    let before = dir.text("made.json");
    let said = dir.refused("new --keystore made.json --password-file password");
    assert!(said.contains("never replaced"), "{said}");
    assert_eq!(dir.text("made.json"), before);
}

#[test]
fn a_keystore_of_cast_is_imported() {
    let dir = KeyDir::new();
    dir.cast(&format!("import theirs --keystore-dir . --private-key {DIGITS}"));
    // Whatever it does about its own files.
    dir.write("theirs", &dir.text("theirs"), 0o644);
    let import = "import --keystore theirs --password-file password --out validator.key";
    let said = dir.refused(import);
    assert!(said.contains("chmod 600"), "{said}");
    dir.write("theirs", &dir.text("theirs"), 0o600);
    assert_eq!(dir.keys(import)["validator"], ADDRESS);
    assert_eq!((dir.text("validator.key").trim(), dir.mode("validator.key")), (DIGITS, 0o600));

    let env = [("ANDE_KEYSTORE_PASSWORD", PASSWORD)];
    let shown = dir.keys_with("inspect theirs", &env, "");
    assert_eq!(shown["validator"]["address"], ADDRESS);
    dir.write("password", "wrong", 0o600);
    let said = dir.refused("inspect theirs --password-file password");
    assert!(said.contains("the password is wrong"), "{said}");
    dir.write("password", PASSWORD, 0o644);
    let said = dir.refused("inspect theirs --password-file password");
    assert!(said.contains("chmod 600"), "{said}");
    // Nobody sits at this terminal.
    let said = dir.refused("inspect theirs");
    assert!(said.contains("--password-file"), "{said}");
}

#[test]
fn keys_come_from_files_standard_input_and_the_environment() {
    let dir = KeyDir::new();
    dir.write("theirs", &format!("0x{DIGITS}\n"), 0o600);
    assert_eq!(dir.keys("import --file theirs --out a.key")["validator"], ADDRESS);
    let piped = dir.keys_with("import --file - --out b.key", &[], &format!("{DIGITS}\n"));
    assert_eq!(piped["validator"], ADDRESS);
    let env = [("OWNER", DIGITS)];
    assert_eq!(dir.keys_with("import --env OWNER --out c.key", &env, "")["validator"], ADDRESS);
    for file in ["a.key", "b.key", "c.key"] {
        assert_eq!((dir.text(file).trim(), dir.mode(file)), (DIGITS, 0o600));
    }

    dir.write("theirs", DIGITS, 0o640);
    for (line, expected) in [
        ("import --file theirs --out d.key", "chmod 600"),
        ("import --file a.key --out b.key", "cannot be created"),
        ("import --env NOWHERE --out d.key", "NOWHERE"),
        (&format!("import --env {DIGITS} --out d.key"), "is not set"),
        ("import --file - --out d.key", "standard input: expected"),
        ("import --out d.key", "--keystore"),
        ("import --file a.key --env OWNER --out d.key", "cannot be used"),
        ("import --file password --out d.key", "password: expected"),
        ("import --kind node --file a.key --to-keystore --out d.key", "secp256k1"),
    ] {
        let said = dir.refused(line);
        assert!(said.contains(expected), "{line}: {said}");
        assert!(!said.contains(DIGITS), "a secret is shown");
    }
    assert_eq!(dir.text("b.key").trim(), DIGITS);
    assert!(!dir.0.path().join("d.key").exists());
}

#[test]
fn a_node_key_of_openssl_is_imported_and_read_back() {
    let dir = KeyDir::new();
    let openssl = Path::new("openssl");
    let made = dir.run(openssl, "genpkey -algorithm ed25519", &[], "");
    assert!(made.status.success());
    let pem = String::from_utf8(made.stdout).unwrap();
    let imported = dir.keys_with("import --kind node --file - --out node.key", &[], &pem);
    let shown = dir.keys("inspect node.key --kind node");
    assert_eq!(imported["node"], shown["node"]["id"]);
    let read = dir.run(openssl, "pkey -in node.key -noout -text_pub", &[], "");
    let text = String::from_utf8_lossy(&read.stdout).into_owned();
    let digits: String = text.split("pub:").nth(1).unwrap().split_whitespace().collect();
    assert_eq!(imported["node"], format!("0x{}", digits.replace(':', "")));
    // The digits of a seed are a node key too.
    dir.write("seed", DIGITS, 0o600);
    assert!(dir.keys("import --kind node --file seed --out other.key")["node"].is_string());
}
