//! Checks transactions of clients and peers in order of cost, so that rejecting one is cheap.
//!
//! 1. Encoding and mempool policy, without any signature recovery.
//! 2. The sender: one recovery.
//! 3. For an EIP-7702 transaction: the sender's nonce and balance, and only then one recovery for each authorization.
//!    These go through the queue in a second pass, where they count as the work that they are.

use super::{
    TransactionPool,
    signer_recovery::Busy,
    signers::{Arrived, Found, Recovered},
};

/// Receives the number of authorizations that are about to be recovered.
pub(super) type Charge<'a> = &'a (dyn Fn(usize) + Sync);

impl TransactionPool {
    /// Returns one result for each transaction, in order.
    pub(super) async fn screen(
        &self,
        arrived: Vec<Arrived>,
        charge: Charge<'_>,
    ) -> Result<Vec<Recovered>, Busy> {
        let policy = Some(self.held.lock().pool.policy());
        let first_pass = arrived.iter().map(|it| Arrived { policy, ..it.clone() }).collect();
        let mut found = self.recovery.recover(first_pass).await?;

        let (mut indices, mut second_pass) = (Vec::new(), Vec::new());
        for (index, (found, arrived)) in found.iter_mut().zip(arrived).enumerate() {
            let Found::SenderOnly(transaction, sender) = found else { continue };
            let checked = self.held.lock().pool.check_sender(transaction, *sender);
            if let Err(error) = checked {
                *found = Found::Done(Err(error));
                continue;
            }
            let (sender, authorizations) = (Some(*sender), transaction.authorizations());
            indices.push(index);
            second_pass.push(Arrived { sender, authorizations, ..arrived });
        }
        if !second_pass.is_empty() {
            charge(second_pass.iter().map(|it| it.authorizations).sum());
            let completed = self.recovery.recover(second_pass).await?;
            for (index, completed) in indices.into_iter().zip(completed) {
                found[index] = completed;
            }
        }
        let signers = &self.recovery.signers;
        Ok(found.into_iter().map(|found| signers.not_of_courier(found.finish())).collect())
    }
}
