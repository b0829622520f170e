//! The owner's caps and refunds.

use alloy::{primitives::Address, providers::Provider as _};
use ande_client::amount::{parse_tokens, wei};
use ande_contracts::{AndeBridge, AndeToken, AndeTokenFactory};
use serde_json::json;

use super::{Bridged, DAY, Page};

const HOLDER: Address = Address::repeat_byte(0x33);

#[tokio::test(flavor = "multi_thread")]
async fn caps_are_set_in_whole_tokens() {
    let it = Bridged::with_owner_key().await;
    let (chain, bridge, token) = (&it.chain, &it.contracts.bridge, it.chain.l1.token);
    let done = chain.expect("cap 2.5 --key owner.key", "done", 1);
    assert_eq!(done["changes"], json!(["set the deposit cap to 2.5 ether"]));
    assert_eq!(bridge.cap().call().await.unwrap(), parse_tokens("2.5").unwrap());
    chain.expect("cap 2.5 --key owner.key", "done", 0);
    for amount in [7, 0] {
        chain.expect(&format!("cap {amount} --token {token} --key owner.key"), "done", 1);
        assert_eq!(bridge.tokenCap(token).call().await.unwrap(), wei(amount));
    }
    chain.rejects(&format!("cap 1 --token {HOLDER} --key owner.key"), "there is no token");
    chain.rejects("cap 1e18 --key owner.key", "not a token amount");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_ended_bridge_refunds_ether_and_tokens_with_the_attesters_approval() {
    let (it, page) = (Bridged::with_owner_key().await, Page::read());
    let (chain, l1, token) = (&it.chain, &it.chain.l1, it.chain.l1.token);
    let refund = page.refund.replace("$HOLDER", &HOLDER.to_string());
    let refund_tokens = format!("{refund} --token {token}");
    it.rejects(&refund, "has not ended");
    let bank = l1.bank();
    let bridge = AndeBridge::new(*it.contracts.bridge.address(), &bank);
    bridge.deposit(HOLDER).value(wei(20)).send().await.unwrap().get_receipt().await.unwrap();
    chain.pass(91 * DAY).await;
    bridge.end().send().await.unwrap().get_receipt().await.unwrap();
    it.rejects(&refund.replace("12.5", "20.5"), "the bridge holds only 19.9");
    it.rejects(&refund_tokens, "has no pair");
    let factory = AndeTokenFactory::new(it.contracts.token_factory.unwrap(), &bank);
    factory.createPair(token).send().await.unwrap().get_receipt().await.unwrap();
    l1.give_tokens(factory.pairOf(token).call().await.unwrap().tokenBridge, 20).await;

    for (id, line, asset) in
        [(1, &refund, "ether".to_owned()), (2, &refund_tokens, format!("of the token {token}"))]
    {
        let proposed = it.json(line);
        assert_eq!(proposed["changes"][0], format!("propose: refund 12.5 {asset} to {HOLDER}"));
        for key in [1, 2] {
            chain.text(&page.approve(id, key));
        }
        chain.pass(14 * DAY).await;
        it.rejects(&page.execute(id), "lacks an approval");
        for key in [11, 12] {
            chain.text(&page.approve(id, key));
        }
        chain.text(&page.execute(id));
    }
    let ether = bank.get_balance(HOLDER).await.unwrap();
    let tokens = AndeToken::new(token, &bank).balanceOf(HOLDER).call().await.unwrap();
    assert_eq!([ether, tokens], [parse_tokens("12.5").unwrap(); 2]);
}
