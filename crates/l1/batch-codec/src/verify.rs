//! What a validator checks before it signs a checkpoint.

use ande_primitives::{BatchHeader, DaPointer, Domain, EpochSet};

use crate::{
    BatchContent, BatchError, BatchTip, decode, derive_header, execution::check_transactions,
};

/// A batch as a poster claims it.
#[derive(Clone, Copy, Debug)]
pub struct Claim<'a> {
    /// Header.
    pub header: &'a BatchHeader,
    /// Pointer to the data.
    pub da: &'a DaPointer,
    /// Encoded skip records.
    pub skips: &'a [u8],
    /// Data bytes.
    pub data: &'a [u8],
}

impl Claim<'_> {
    pub(crate) fn check_pointer(&self) -> Result<(), BatchError> {
        if self.da.kind == ande_primitives::DaKind::Calldata
            && *self.da != DaPointer::calldata(self.data)
        {
            return Err(BatchError::Claim { field: "data pointer" });
        }
        Ok(())
    }

    pub(crate) fn check_header(
        &self,
        previous: &BatchTip,
        content: &BatchContent,
        set: &EpochSet,
    ) -> Result<(), BatchError> {
        let (header, skips) = derive_header(previous, content, set, self.header.fee_recipient)?;
        if header != *self.header {
            return Err(BatchError::Claim { field: "header" });
        }
        if skips != self.skips {
            return Err(BatchError::Claim { field: "skip records" });
        }
        Ok(())
    }
}

/// Checks a batch of format 1 that follows `previous`: the data decodes, its last block is certified
/// and through the parent hashes all others are, every block has the transactions that its
/// execution header commits to, and header, skip records and (for calldata) pointer are exactly
/// what the data gives. The fee recipient is the poster's choice. Returns the content. For other
/// data layers the caller still has to fetch the data back.
///
/// # Errors
/// The first difference.
pub fn verify(
    claim: &Claim<'_>,
    previous: &BatchTip,
    set: &EpochSet,
    domain: &Domain,
) -> Result<BatchContent, BatchError> {
    claim.check_pointer()?;
    let content = decode(claim.data)?;
    let got = content.blocks.first().map_or(0, |block| block.header.l2_chain_id);
    if got != domain.l2_chain_id() {
        return Err(BatchError::WrongChain { expected: domain.l2_chain_id(), got });
    }
    claim.check_header(previous, &content, set)?;
    content.certificate.verify(domain, set)?;
    content.blocks.iter().try_for_each(check_transactions)?;
    Ok(content)
}
