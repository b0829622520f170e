//! An operator's mistakes are found before a restart, and print no secret.

use std::fs;

use ande_signing::remote_signer::{Call, Response};

use crate::{
    harness::{Signer, prevote},
    key_stores::fails,
};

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

#[tokio::test]
async fn show_rejects_the_address_of_another_machine() {
    let mut signer = Signer::blank();
    signer.init(&[]).await;
    let file = signer.dir().join("signer.toml");
    fs::write(&file, fs::read_to_string(&file).unwrap().replace("127.0.0.1", "192.0.2.1")).unwrap();
    fails(&signer.run(&["show"]).await, 1, "cannot listen on 192.0.2.1");
}

#[tokio::test]
async fn the_status_names_a_rejected_vote_until_a_vote_is_signed() {
    let signer = Signer::with_key(Vec::new()).await;
    let mut node = signer.active_client().await;
    for (height, is_rejected) in [(5, false), (1, true), (6, false)] {
        assert_eq!(node.vote(prevote(height, 1)).await.is_none(), is_rejected);
        node.claim().await;
        let Response::Status(status) = node.call(Call::Status).await else { panic!("no status") };
        assert_eq!(status.problem.is_some_and(|it| it.contains("already signed")), is_rejected);
    }
}
