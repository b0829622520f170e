//! Reads and names the L1 account that receives an account's funds if the bridge ends.

use alloy::primitives::{Address, U256};
use ande_client::{send::Call, sender::Sender};
use ande_contracts::AndeGate;
use eyre::{Result, ensure};

use super::{
    connection::BridgeClient,
    transfer::{check_accepts_ether, check_exists},
};

impl BridgeClient {
    /// Returns the exit recipient that an account has named in the newest rollup block.
    pub async fn exit_recipient(&self, account: Address) -> Result<Option<Address>> {
        self.check_has_recipients()?;
        Ok(Some(self.gate.exitRecipient(account).call().await?).filter(|it| !it.is_zero()))
    }

    /// Names the sender's exit recipient, or removes it if `recipient` is zero. Returns the call.
    pub async fn set_exit_recipient(
        &self,
        sender: &Sender,
        recipient: Address,
        force: bool,
    ) -> Result<Call> {
        self.check_has_recipients()?;
        ensure!(
            !self.has_ended().await?,
            "the bridge has ended, and only a recipient named before its exit block counts"
        );
        if !recipient.is_zero() {
            let l1 = self.bridge.provider();
            check_exists(recipient, self.gate.provider(), l1, force).await?;
            check_accepts_ether((l1, *self.bridge.address()), recipient, U256::ONE, force).await?;
        }
        let call = Call::new(*self.gate.address(), &AndeGate::setExitRecipientCall { recipient });
        let call = call.chain_id(self.l2_chain_id().await?);
        sender.send(&self.node, call.clone()).await?;
        Ok(call)
    }

    fn check_has_recipients(&self) -> Result<()> {
        ensure!(
            self.capabilities.has_admin(),
            "this bridge has no exit recipients; keep funds that may need an exit in an account \
             with a key"
        );
        Ok(())
    }
}
