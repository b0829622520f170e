//! Calls that must come from a key which holds no ether.

use alloy::primitives::{Bytes, U256};

use super::{TxError, TxManager, TxOutcome, TxRequest};

/// The key gets this many times the maximum cost of its call, so that it can raise the fee.
const HEADROOM: u64 = 2;

impl TxManager {
    /// Like [`Self::send`], but `payer` first transfers the ether that this key lacks for the call.
    /// Nothing is transferred for a call that would revert. Unused ether stays for the next call.
    ///
    /// # Errors
    /// The transfer or the call fails; see [`TxError`].
    pub async fn send_funded_by(
        &self,
        payer: &Self,
        purpose: &str,
        request: &TxRequest,
    ) -> Result<TxOutcome, TxError> {
        let gas = self.gas(request).await?;
        let fees = self.first_fees(gas, false).await?;
        let wanted = U256::from(HEADROOM) * U256::from(gas) * U256::from(fees.cap);
        let value = wanted.saturating_sub(self.client().balance(self.address()).await?);
        if !value.is_zero() {
            let transfer = TxRequest { value, ..TxRequest::call(self.address(), Bytes::new()) };
            payer.send(&format!("gas:{purpose}"), &transfer).await?;
        }
        self.send(purpose, request).await
    }
}
