//! The signer is killed at each step of a write, and its disk fills up.

use std::{fs, os::unix::process::ExitStatusExt as _, path::PathBuf};

use ande_consensus_api::ConsensusSigner as _;
use ande_signing::{
    remote_signer::{Call, Response},
    slashing_protection::GuardedSigner,
};

use crate::harness::{
    CONSENSUS, DEADLINE, PROGRAM, Signer, denied, domain, prevote, validator_key,
};

/// The number of records that fit into a slashing protection file.
const CAPACITY: u64 = 4_095;
const SIGABRT: i32 = 6;

/// Returns a stopped signer whose file has room for one more vote, and that file.
async fn nearly_full() -> (Signer, PathBuf) {
    let mut signer = Signer::with_key(Vec::new()).await;
    signer.kill().await;
    let file = signer.dir().join(format!("{}-{CONSENSUS}.guard", signer.validator));
    let guard = GuardedSigner::open(validator_key(), domain(), &file).unwrap();
    for height in 1..CAPACITY {
        guard.sign_vote(&prevote(height, 1)).await.unwrap();
    }
    (signer, file)
}

#[tokio::test]
async fn a_signer_killed_at_each_step_of_writing_never_signs_twice() {
    let (mut signer, file) = nearly_full().await;
    let before = fs::read(&file).unwrap();
    // The first vote fills the file, so the second vote compacts it.
    for (point, dies_at, is_recorded) in [
        ("sign-before-guard", CAPACITY, false),
        ("guard-after-write", CAPACITY, true),
        ("sign-after-guard", CAPACITY, true),
        ("guard-before-rename", CAPACITY + 1, false),
        ("guard-after-rename", CAPACITY + 1, false),
    ] {
        fs::write(&file, &before).unwrap();
        signer.start(&[("ANDE_FAILPOINT", &format!("{point}:abort"))]);
        let mut node = signer.active_client().await;
        for height in CAPACITY..dies_at {
            node.vote(prevote(height, 1)).await.unwrap();
        }
        let response = node.try_call(Call::Vote(prevote(dies_at, 1))).await;
        assert!(response.is_err(), "{point} released {response:?}");
        let end = signer.process.take().unwrap().wait().await.unwrap();
        assert_eq!(end.signal(), Some(SIGABRT), "{point}");

        signer.start(&[]);
        let mut node = signer.active_client().await;
        assert_eq!(node.vote(prevote(dies_at - 1, 2)).await, None, "{point}");
        // A signature that was neither recorded nor released does not bind the key.
        assert_eq!(node.vote(prevote(dies_at, 2)).await.is_none(), is_recorded, "{point}");
        assert_eq!(node.vote(prevote(dies_at, 1)).await.is_some(), is_recorded, "{point}");
        assert!(node.vote(prevote(dies_at + 1, 1)).await.is_some(), "{point}");
        signer.kill().await;
    }
}

#[tokio::test]
async fn a_signer_with_a_full_disk_signs_nothing_until_there_is_space() {
    let (mut signer, _) = nearly_full().await;
    let disk = signer.root.path().join("disk");
    fs::create_dir(&disk).unwrap();
    let unshare = |script| {
        let mut command = signer.command("unshare");
        command.args(["--map-root-user", "--mount", "sh", "-ec", script]);
        command.env("DISK", &disk).env("DIR", signer.dir()).arg(PROGRAM);
        command
    };
    let may_mount = unshare("mount -t tmpfs tmpfs $DISK").status().await;
    if !may_mount.is_ok_and(|status| status.success()) {
        return eprintln!("this system allows no mounts: the full disk is left out");
    }
    let script = "mount -t tmpfs -o size=6m tmpfs $DISK; cp -a $DIR/. $DISK; \
                  cat /dev/zero >$DISK/ballast 2>/dev/null || true; exec $0 run --dir $DISK";
    let process = unshare(script).spawn().unwrap();
    let ballast = format!("/proc/{}/root{}/ballast", process.id().unwrap(), disk.display());
    signer.process = Some(process);

    // The lease has no record yet, and nothing else needs space until the file is compacted.
    let mut node = signer.client().await;
    denied(node.claim().await, "No space left");
    fs::OpenOptions::new().write(true).open(&ballast).unwrap().set_len(3 << 20).unwrap();
    assert!(matches!(node.claim().await, Response::Done));
    let last = node.vote(prevote(CAPACITY, 1)).await;
    denied(node.call(Call::Vote(prevote(CAPACITY + 1, 1))).await, "No space left");
    denied(node.claim().await, "No space left");
    let Response::Status(status) = node.call(Call::Status).await else { panic!() };
    assert!(status.problem.unwrap().contains("No space left"));

    fs::remove_file(ballast).unwrap();
    let recovery = async { while !matches!(node.claim().await, Response::Done) {} };
    tokio::time::timeout(DEADLINE, recovery).await.unwrap();
    assert_eq!(node.vote(prevote(CAPACITY, 2)).await, None);
    assert_eq!(node.vote(prevote(CAPACITY, 1)).await, last);
    assert!(node.vote(prevote(CAPACITY + 1, 2)).await.is_some());
}
