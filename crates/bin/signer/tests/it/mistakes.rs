//! An operator's mistakes are found before a restart, and print no secret.

use std::fs;

use crate::{harness::Signer, key_stores::fails};

const PIN: &str = "83920174";

#[tokio::test]
async fn a_secret_in_the_wrong_place_is_not_printed() {
    let mut signer = Signer::blank();
    signer.init(&["--new-key"]).await;
    let file = signer.dir().join("signer.toml");
    let (valid, key) = (fs::read_to_string(&file).unwrap(), PIN.repeat(8));
    let mut outputs = vec![signer.run(&["show", &key]).await];
    for line in [
        format!("pin = \"{PIN}\""),
        format!("password_file = {PIN}"),
        format!("password_file = \"{PIN}"),
        format!("password_file = \"{PIN}\""),
        format!("payout = \"0x{key}\""),
        format!("dial = [\"{key}\"]"),
    ] {
        fs::write(&file, format!("{line}\n{valid}")).unwrap();
        // A key file with a password is rejected before the password is read.
        fs::write(signer.dir().join("validator.key"), "{}").unwrap();
        outputs.push(signer.run(&["show"]).await);
    }
    for output in outputs {
        let said = String::from_utf8_lossy(&output.stderr);
        assert!(!output.status.success() && !said.is_empty() && !said.contains(PIN), "{said}");
    }
}

#[tokio::test]
async fn show_rejects_another_chain_while_the_signer_still_runs() {
    let mut signer = Signer::blank();
    signer.init(&["--new-key"]).await;
    signer.start(&[]);
    signer.active_client().await;
    assert!(signer.run(&["show"]).await.status.success());
    let file = signer.dir().join("signer.toml");
    let text = fs::read_to_string(&file).unwrap();
    fs::write(&file, text.replace("l2_chain_id = 6174", "l2_chain_id = 8")).unwrap();
    fails(&signer.run(&["show"]).await, 77, "belongs to L2 chain id 6174");
}
