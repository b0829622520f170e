//! `ande attester`.

use serde_json::json;

use super::{Bridged, Page, URL, address};

#[tokio::test(flavor = "multi_thread")]
async fn a_member_rotates_its_key_and_two_members_replace_the_third() {
    let (it, page) = (Bridged::start().await, Page::read());
    let rotate = |new: String| page.rotate.replace("$NEW", &new).replace("attester.key", "13.key");
    it.rejects(&rotate(address(11).to_string()), "two seats");
    it.rejects(&rotate(it.chain.l1.token.to_string()), "is a contract");
    let rotate = rotate(address(21).to_string());
    it.rejects(&rotate.replace("13.key", "any.key"), "is not an attester");
    assert!(it.chain.text(&format!("{rotate} --dry-run")).starts_with("cast send"));
    assert_eq!(it.members().await, [11, 12, 13].map(address));
    let rotated = it.json(&rotate);
    assert_eq!((&rotated["seat"], &rotated["url"]), (&json!(2), &json!(URL)));
    assert_eq!(it.members().await, [11, 12, 21].map(address));
    assert!(it.chain.text(&rotate).contains("Nothing was sent"));

    let replace = |lost: &str, key: &str| {
        let line = page.replace.replace("$LOST", lost).replace("$URL", "https://new.example");
        line.replace("$NEW", &address(22).to_string()).replace("attester.key", key)
    };
    let lost = address(21).to_string();
    it.rejects(&replace("3", "11.key"), "numbered from 0");
    it.rejects(&replace(&lost, "13.key"), "is not an attester");
    assert!(it.chain.text(&replace(&lost, "11.key")).contains("1 of the 2 needed members"));
    let planned = it.json(&format!("{} --dry-run", replace("2", "12.key")));
    assert_eq!((&planned["supporters"], &planned["in_effect"]), (&json!(2), &json!(true)));
    assert_eq!(it.members().await, [11, 12, 21].map(address));
    assert!(it.chain.text(&replace("2", "12.key")).contains("Now seat 2 belongs to"));
    assert_eq!(it.members().await, [11, 12, 22].map(address));
    assert!(it.chain.text(&replace(&lost, "11.key")).contains("Nothing was sent"));
}
