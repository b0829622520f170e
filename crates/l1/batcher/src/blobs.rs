//! Batch data in blobs: the poster computes the commitments, signers verify them, and every node
//! reads the data back.

use std::{collections::VecDeque, io, sync::Arc};

use alloy_primitives::{B256, Bytes};
use ande_batch_codec::{from_blobs, to_blobs};
use ande_l1::{BlobBundle, BlobForm, CommitmentAndProof, KzgError};
use ande_primitives::DaPointer;
use tokio::sync::oneshot;

use crate::{BatcherError, MAX_IN_FLIGHT, background};

type Computed = Result<BlobBundle, String>;

/// A running computation. Dropping it stops the work at the next blob.
#[derive(Debug)]
struct Running {
    index: u64,
    data: Bytes,
    result: oneshot::Receiver<Computed>,
}

impl Running {
    fn start(index: u64, data: &Bytes, form: BlobForm) -> io::Result<Self> {
        // The precomputation takes seconds of CPU time, for which a busy machine would make a
        // low-priority thread wait minutes.
        let (set_up, input) = (move || form.make_tables(), data.clone());
        let result = background::start(set_up, move |is_wanted| {
            let blobs = to_blobs(&input).map_err(|error| error.to_string())?;
            BlobBundle::compute(blobs, form, is_wanted).map_err(|error| error.to_string())
        })?;
        Ok(Self { index, data: data.clone(), result })
    }
}

/// The blob bundles of the batches in flight, and the bundle being computed, which can take
/// seconds. A computation continues without a waiter, until another one begins or its batch is
/// accepted.
#[derive(Debug, Default)]
pub(crate) struct BlobBundles {
    last: VecDeque<(u64, Bytes, Arc<BlobBundle>)>,
    running: Option<Running>,
    /// The form of all these bundles.
    form: BlobForm,
}

impl BlobBundles {
    /// Returns the blobs of `data` with their commitments and proofs.
    pub(crate) async fn get_or_build(
        &mut self,
        index: u64,
        data: &Bytes,
        form: BlobForm,
    ) -> Result<Arc<BlobBundle>, BatcherError> {
        if form != self.form {
            *self = Self { form, ..Self::default() };
        }
        if let Some((.., bundle)) = self.last.iter().find(|(_, known, _)| known == data) {
            return Ok(Arc::clone(bundle));
        }
        let failed = |reason| BatcherError::Blobs { index, reason };
        let running = match self.running.take().filter(|it| it.data == *data) {
            Some(running) => running,
            None => Running::start(index, data, form)
                .map_err(|error| failed(format!("cannot start a worker thread: {error}")))?,
        };
        let computed = (&mut self.running.insert(running).result).await;
        self.running = None;
        let computed = computed.unwrap_or_else(|_| Err("interrupted".to_owned()));
        let bundle = Arc::new(computed.map_err(failed)?);
        self.last.truncate(MAX_IN_FLIGHT);
        self.last.push_front((index, data.clone(), Arc::clone(&bundle)));
        Ok(bundle)
    }

    /// Forgets the blobs of batches that are accepted.
    pub(crate) fn forget_up_to(&mut self, accepted: u64) {
        self.running.take_if(|it| it.index <= accepted);
        self.last.retain(|(index, ..)| *index > accepted);
    }
}

/// Pointer to data in the blobs of a bundle.
pub(crate) fn pointer(bundle: &BlobBundle, bytes: usize) -> DaPointer {
    DaPointer::blobs(&bundle.versioned_hashes(), u32::try_from(bytes).unwrap_or(u32::MAX))
}

/// Encodes the commitments and proofs for a checkpoint request, so that signers need not compute
/// them.
pub(crate) fn proofs(bundle: &BlobBundle) -> Bytes {
    bundle.proofs().iter().flat_map(CommitmentAndProof::to_bytes).collect::<Vec<u8>>().into()
}

/// Why data does not match a blob pointer.
#[derive(Debug, thiserror::Error)]
pub(crate) enum WrongBlobs {
    #[error("the data does not fit into blobs: {0}")]
    Data(#[from] ande_batch_codec::BlobError),
    #[error("the commitments are not 96 bytes each")]
    Proofs,
    #[error("the data pointer does not match the commitments")]
    Pointer,
    #[error(transparent)]
    Kzg(#[from] KzgError),
}

/// Checks that a blob pointer matches the data. Blocks the thread for 2 ms per blob.
pub(crate) fn check_blobs(
    pointer: &DaPointer,
    data: &[u8],
    proofs: &[u8],
) -> Result<(), WrongBlobs> {
    let blobs = to_blobs(data)?;
    let proofs = CommitmentAndProof::all_from(proofs).ok_or(WrongBlobs::Proofs)?;
    let hashes: Vec<B256> =
        proofs.iter().map(|entry| ande_l1::versioned_hash(&entry.commitment)).collect();
    let size = u32::try_from(data.len()).unwrap_or(u32::MAX);
    if *pointer != DaPointer::blobs(&hashes, size) {
        return Err(WrongBlobs::Pointer);
    }
    Ok(BlobBundle::verify(&blobs, &proofs)?)
}

/// Reads the data of an accepted batch from its blobs.
pub(crate) fn read_blobs(
    blobs: &[ande_l1::Blob],
    pointer: &DaPointer,
) -> Result<Vec<u8>, ande_batch_codec::BlobError> {
    from_blobs(blobs, pointer.size as usize)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn bundle(data: &[u8]) -> BlobBundle {
        BlobBundle::compute(to_blobs(data).unwrap(), BlobForm::Eip4844, &|| true).unwrap()
    }

    #[tokio::test]
    async fn blobs_are_kept_until_their_batch_is_accepted() {
        let (mut bundles, data) = (BlobBundles::default(), Bytes::from_static(b"data"));
        let bundle =
            Arc::downgrade(&bundles.get_or_build(1, &data, BlobForm::Eip4844).await.unwrap());
        let (computation, result) = oneshot::channel();
        bundles.running = Some(Running { index: 2, data, result });
        let kept = [0, 1, 2].map(|accepted| {
            bundles.forget_up_to(accepted);
            (bundle.upgrade().is_some(), !computation.is_closed())
        });
        assert_eq!(kept, [(true, true), (false, true), (false, false)]);
    }

    #[test]
    fn a_pointer_is_signed_only_for_its_own_data() {
        let data = vec![7; 5_000];
        let bundle = bundle(&data);
        let good = (pointer(&bundle, data.len()), proofs(&bundle));
        check_blobs(&good.0, &data, &good.1).unwrap();
        assert_eq!(read_blobs(&to_blobs(&data).unwrap(), &good.0).as_deref(), Ok(&data[..]));

        let mut other = data.clone();
        other[17] ^= 1;
        assert!(matches!(check_blobs(&good.0, &other, &good.1), Err(WrongBlobs::Kzg(_))));
        assert!(matches!(check_blobs(&good.0, &data[1..], &good.1), Err(WrongBlobs::Pointer)));
        assert!(matches!(check_blobs(&good.0, &data, &good.1[1..]), Err(WrongBlobs::Proofs)));
        assert!(matches!(check_blobs(&good.0, &data, &[]), Err(WrongBlobs::Pointer)));
        assert!(matches!(check_blobs(&good.0, &[], &good.1), Err(WrongBlobs::Data(_))));
        let twice = [&good.1[..], &good.1[..]].concat();
        assert!(matches!(check_blobs(&good.0, &data, &twice), Err(WrongBlobs::Pointer)));
    }
}
