//! Format 2 of batch data: [`Outline`]s in columns. Executing them gives the blocks.
//!
//! ```text
//! data = 2 || round || count || (place in the committee || signature of EIP-2098)... || packed columns
//! ```
//!
//! The certificate is not compressed: every node may hold another, and all must find the same [size](Columns::size).

mod blocks;
mod columns;
mod input;
mod transaction;

use alloy_primitives::Bytes;
use ande_primitives::{
    BatchHeader, Block, Certificate, CertificateError, Commit, CommitSignature, Domain, EpochSet,
    Round, Signature,
};

use self::{
    blocks::Written,
    columns::{put_count, take, take_count, unpack},
};
use crate::{
    BatchContent, BatchError, BatchTip, Claim, CodecError, MAX_BODY_BYTES, MAX_DATA_BYTES, Outline,
};

const FORMAT: u8 = 2;
/// Bytes of format, round and count at most, and of one signature with its place.
const PREFIX_BYTES: usize = 8;
const SIGNATURE_BYTES: usize = 65;
/// Most bytes of the blocks of one batch, however well they compress.
pub const MAX_BLOCKS_BYTES: usize = MAX_BODY_BYTES / 2;

/// Most bytes before the columns.
fn certificate_bytes(set: &EpochSet) -> usize {
    PREFIX_BYTES + set.committee.size() * SIGNATURE_BYTES
}

/// The beginning of data, from which a node with the same blocks can [`complete`] it. None for another format, and
/// where it saves little.
#[must_use]
pub fn beginning(data: &Bytes, set: &EpochSet) -> Option<Bytes> {
    let bytes = certificate_bytes(set);
    (data.first() == Some(&FORMAT) && data.len() > 2 * bytes).then(|| data.slice(..bytes))
}

/// Data of this size with the end of the `own`. Whether it is what was meant, only its hash says.
#[must_use]
pub fn complete(beginning: &[u8], size: usize, own: &[u8]) -> Option<Bytes> {
    let from = own.len().checked_sub(size.checked_sub(beginning.len())?)?;
    Some([beginning, &own[from..]].concat().into())
}

/// Blocks in columns, compressed.
pub(crate) struct Packed(Vec<u8>);

impl Packed {
    pub(crate) fn size(&self, set: &EpochSet) -> usize {
        certificate_bytes(set) + self.0.len()
    }

    pub(crate) fn into_data(
        self,
        certificate: &Certificate,
        set: &EpochSet,
    ) -> Result<Bytes, BatchError> {
        let mut data = vec![FORMAT];
        put_count(&mut data, certificate.round.0.into());
        put_count(&mut data, certificate.signatures.len() as u64);
        for CommitSignature { signer, signature } in &certificate.signatures {
            let place = set.committee.index_of(*signer);
            data.push(place.ok_or(CertificateError::NotAMember(*signer))? as u8);
            data.extend(signature.to_compact());
        }
        data.extend(self.0);
        Ok(data.into())
    }
}

/// The first blocks of a batch in columns. They are not taken apart again for the size of more, or for the batch.
pub struct Columns {
    pub(crate) previous: BatchTip,
    written: Written,
    /// Without the last block: the batch ends here when that does not fit.
    shorter: Option<Written>,
}

impl std::fmt::Debug for Columns {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Columns").field("blocks", &self.written.count).finish_non_exhaustive()
    }
}

impl Columns {
    /// Without blocks.
    #[must_use]
    pub fn after(previous: &BatchTip) -> Self {
        Self { previous: *previous, written: Written::after(previous), shorter: None }
    }

    /// Bytes of the data of the first blocks of the batch, if every member had signed the last.
    ///
    /// # Errors
    /// A block has no outline, or they cannot be compressed.
    pub fn size(&mut self, commits: &[Commit], set: &EpochSet) -> Result<usize, BatchError> {
        Ok(self.packed(commits, set)?.size(set))
    }

    pub(crate) fn packed(
        &mut self,
        commits: &[Commit],
        set: &EpochSet,
    ) -> Result<Packed, BatchError> {
        if commits.len() < self.written.count {
            let shorter = self.shorter.take().filter(|shorter| shorter.count <= commits.len());
            self.written = shorter.unwrap_or_else(|| Written::after(&self.previous));
        }
        for Commit { block, .. } in &commits[self.written.count..] {
            let outline =
                Outline::from_block(block).ok_or(BatchError::ExecutionHeader(block.height()))?;
            if self.written.count + 1 == commits.len() {
                self.shorter = Some(self.written.clone());
            }
            self.written.push(&outline, set);
        }
        Ok(Packed(self.written.pack()?))
    }
}

/// A batch of this format whose last block is certified. That the outlines lead to that block is open until
/// [`check`](Self::check).
#[derive(Clone, Debug)]
pub struct OutlinedBatch {
    /// One for each height of the batch.
    pub outlines: Vec<Outline>,
    /// Of the last block.
    pub certificate: Certificate,
    previous: BatchTip,
    set: EpochSet,
}

impl OutlinedBatch {
    /// None for data of another format, which is for [`verify`](crate::verify).
    ///
    /// # Errors
    /// Pointer, data or certificate are wrong. It takes bounded memory and time.
    pub fn read(
        claim: &Claim<'_>,
        previous: &BatchTip,
        set: &EpochSet,
        domain: &Domain,
    ) -> Result<Option<Self>, BatchError> {
        let Some(mut data) = claim.data.strip_prefix(&[FORMAT]) else { return Ok(None) };
        if claim.data.len() > MAX_DATA_BYTES {
            return Err(CodecError::TooLong { got: claim.data.len(), limit: MAX_DATA_BYTES }.into());
        }
        claim.check_pointer()?;
        let certificate = read_certificate(&mut data, claim.header, set)?;
        certificate.verify(domain, set)?;
        let outlines =
            unpack(data, |from| blocks::read(from, domain.l2_chain_id(), previous, set))?;
        if outlines.last().map(|last| last.header.height) != Some(certificate.height) {
            return Err(BatchError::Claim { field: "last height" });
        }
        Ok(Some(Self { outlines, certificate, previous: *previous, set: set.clone() }))
    }

    /// Checks that blocks which the caller has executed have these outlines, end with the certified one, and give
    /// the claimed header and skip records.
    ///
    /// # Errors
    /// The first difference.
    pub fn check(self, claim: &Claim<'_>, blocks: Vec<Block>) -> Result<(), BatchError> {
        if !blocks.iter().map(Outline::from_block).eq(self.outlines.into_iter().map(Some)) {
            return Err(BatchError::Claim { field: "run of blocks" });
        }
        claim.check_header(
            &self.previous,
            &BatchContent { blocks, certificate: self.certificate },
            &self.set,
        )
    }
}

fn read_certificate(
    data: &mut &[u8],
    header: &BatchHeader,
    set: &EpochSet,
) -> Result<Certificate, CodecError> {
    let (round, count) = (Round(take_count(data)?), take_count::<u16>(data)?);
    let (entries, _) =
        take(data, usize::from(count) * SIGNATURE_BYTES)?.as_chunks::<SIGNATURE_BYTES>();
    let signatures = entries.iter().map(|[place, signature @ ..]| {
        let signer = set.committee.members().get(usize::from(*place))?.signer;
        Some(CommitSignature { signer, signature: Signature::from_compact(signature) })
    });
    Ok(Certificate {
        era: header.era,
        epoch: header.epoch,
        height: header.end_height,
        round,
        block_hash: header.last_block_hash,
        signatures: signatures
            .collect::<Option<_>>()
            .ok_or(CodecError::Columns("an unknown signer"))?,
    })
}
