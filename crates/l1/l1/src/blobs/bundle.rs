//! Blobs with the commitments and proofs that a transaction carries in its sidecar.

use std::{panic::resume_unwind, sync::Arc, thread};

use alloy::{
    eips::{
        eip4844::{Blob, BlobTransactionSidecar, kzg_to_versioned_hash},
        eip7594::{
            BlobTransactionSidecarEip7594, BlobTransactionSidecarVariant, CELLS_PER_EXT_BLOB,
        },
    },
    primitives::{B256, FixedBytes},
};
use serde::{Deserialize, Serialize};

use super::kzg::{self, KzgError};

/// Bytes of a commitment or a proof.
const POINT: usize = 48;

/// Returns the hash by which transactions and contracts identify a blob.
#[must_use]
pub fn versioned_hash(commitment: &FixedBytes<POINT>) -> B256 {
    kzg_to_versioned_hash(commitment.as_slice())
}

/// The kind of blob proofs that the L1 mempool requires.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum BlobForm {
    /// Each blob has one proof. Chains before Osaka and development chains use this form.
    Eip4844,
    /// Each of a blob's 128 cells has a proof. Ethereum requires this form since Osaka.
    #[default]
    Eip7594,
}

impl BlobForm {
    /// Runs the precomputation for [`BlobBundle::compute`], once per process. This blocks.
    pub fn make_tables(self) {
        kzg::load_blob_context();
        if self == Self::Eip7594 {
            kzg::load_cell_context();
        }
    }
}

/// Commitment to a blob and the proof that it is this blob's.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CommitmentAndProof {
    /// Commitment.
    pub commitment: FixedBytes<POINT>,
    /// Proof.
    pub proof: FixedBytes<POINT>,
}

impl CommitmentAndProof {
    /// The encoded length.
    pub const BYTES: usize = 2 * POINT;

    /// Commitment and proof, one after the other.
    #[must_use]
    pub fn to_bytes(&self) -> [u8; Self::BYTES] {
        let mut bytes = [0; Self::BYTES];
        bytes[..POINT].copy_from_slice(self.commitment.as_slice());
        bytes[POINT..].copy_from_slice(self.proof.as_slice());
        bytes
    }

    /// Decodes a concatenation of entries. Returns `None` if the last entry is incomplete.
    #[must_use]
    pub fn all_from(bytes: &[u8]) -> Option<Vec<Self>> {
        let (all, rest) = bytes.as_chunks::<{ Self::BYTES }>();
        let read = |one: &[u8; Self::BYTES]| Self {
            commitment: FixedBytes::from_slice(&one[..POINT]),
            proof: FixedBytes::from_slice(&one[POINT..]),
        };
        rest.is_empty().then(|| all.iter().map(read).collect())
    }
}

/// Blobs with their commitments and proofs.
#[derive(Clone, PartialEq, Eq)]
pub struct BlobBundle {
    blobs: Vec<Blob>,
    proofs: Vec<CommitmentAndProof>,
    cells: Vec<FixedBytes<POINT>>,
}

impl core::fmt::Debug for BlobBundle {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        f.debug_struct("BlobBundle")
            .field("blobs", &self.blobs.len())
            .field("versioned_hashes", &self.versioned_hashes())
            .finish_non_exhaustive()
    }
}

impl BlobBundle {
    /// Computes commitments and proofs on all cores, with the caller's priority, and asks before each blob whether the
    /// result `is_wanted`. Blocks.
    ///
    /// # Errors
    /// [`KzgError::Malformed`] if a blob has a non-canonical field element, and [`KzgError::Unwanted`].
    pub fn compute(
        blobs: Vec<Blob>,
        form: BlobForm,
        is_wanted: &(dyn Fn() -> bool + Sync),
    ) -> Result<Self, KzgError> {
        let prove = |blob| {
            if !is_wanted() {
                return Err(KzgError::Unwanted);
            }
            let commitment = kzg::commit(blob)?;
            let proof = kzg::prove(blob, &commitment)?;
            let cells = match form {
                BlobForm::Eip4844 => Vec::new(),
                BlobForm::Eip7594 => kzg::prove_cells(blob)?,
            };
            Ok((CommitmentAndProof { commitment, proof }, cells))
        };
        let cores = thread::available_parallelism().map_or(1, usize::from);
        let proved: Result<(Vec<_>, Vec<_>), KzgError> = thread::scope(|scope| {
            let shares = blobs.chunks(blobs.len().div_ceil(cores).max(1));
            let threads: Vec<_> = shares
                .map(|share| scope.spawn(move || share.iter().map(prove).collect::<Vec<_>>()))
                .collect();
            threads
                .into_iter()
                .flat_map(|it| it.join().unwrap_or_else(|panic| resume_unwind(panic)))
                .collect()
        });
        let (proofs, cells) = proved?;
        Ok(Self { blobs, proofs, cells: cells.concat() })
    }

    /// Runs the precomputation for [`verify`](Self::verify), once per process. This blocks.
    pub fn make_tables_to_verify() {
        kzg::load_blob_context();
    }

    /// Verifies claimed commitments. This blocks for about 2 ms per blob.
    ///
    /// # Errors
    /// A commitment does not belong to its blob, or the input is malformed.
    pub fn verify(blobs: &[Blob], proofs: &[CommitmentAndProof]) -> Result<(), KzgError> {
        kzg::verify(blobs, proofs.iter().map(|entry| (&entry.commitment, &entry.proof)))
    }

    /// Computes the versioned hash of a blob. This blocks.
    ///
    /// # Errors
    /// [`KzgError::Malformed`] if the blob has a non-canonical field element.
    pub fn hash_of(blob: &Blob) -> Result<B256, KzgError> {
        Ok(versioned_hash(&kzg::commit(blob)?))
    }

    /// Commitments and proofs, in order.
    #[must_use]
    pub fn proofs(&self) -> &[CommitmentAndProof] {
        &self.proofs
    }

    /// Versioned hashes of the blobs, in order.
    #[must_use]
    pub fn versioned_hashes(&self) -> Vec<B256> {
        self.proofs.iter().map(|entry| versioned_hash(&entry.commitment)).collect()
    }

    /// Splits the bundle into bundles of at most `blobs` blobs.
    #[must_use]
    pub fn split(self: &Arc<Self>, blobs: usize) -> Vec<Arc<Self>> {
        if self.blobs.len() <= blobs {
            return vec![Arc::clone(self)];
        }
        let mut cells = self.cells.chunks(blobs * CELLS_PER_EXT_BLOB);
        let parts = self.blobs.chunks(blobs).zip(self.proofs.chunks(blobs));
        parts
            .map(|(blobs, proofs)| Self {
                blobs: blobs.to_vec(),
                proofs: proofs.to_vec(),
                cells: cells.next().unwrap_or_default().to_vec(),
            })
            .map(Arc::new)
            .collect()
    }

    /// Returns the sidecar for the L1 mempool.
    pub(crate) fn sidecar(&self) -> BlobTransactionSidecarVariant {
        let blobs = self.blobs.clone();
        let commitments = self.proofs.iter().map(|entry| entry.commitment).collect();
        if self.cells.is_empty() {
            let proofs = self.proofs.iter().map(|entry| entry.proof).collect();
            BlobTransactionSidecar { blobs, commitments, proofs }.into()
        } else {
            BlobTransactionSidecarEip7594::new(blobs, commitments, self.cells.clone()).into()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn blob(fill: u8) -> Blob {
        let mut blob = Blob::ZERO;
        for element in blob.0.as_chunks_mut::<32>().0 {
            element[1..].fill(fill);
        }
        blob
    }

    #[test]
    fn commitments_are_proved_and_others_refused() {
        let blobs = vec![blob(1), blob(2)];
        let bundle = BlobBundle::compute(blobs.clone(), BlobForm::Eip4844, &|| true).unwrap();
        BlobBundle::verify(&blobs, bundle.proofs()).unwrap();
        let hashes = bundle.versioned_hashes();
        assert_eq!(
            hashes,
            [BlobBundle::hash_of(&blobs[0]).unwrap(), BlobBundle::hash_of(&blobs[1]).unwrap()]
        );
        assert!(hashes.iter().all(|hash| hash[0] == 1));

        let bytes: Vec<u8> =
            bundle.proofs().iter().flat_map(CommitmentAndProof::to_bytes).collect();
        assert_eq!(CommitmentAndProof::all_from(&bytes).as_deref(), Some(bundle.proofs()));
        assert_eq!(CommitmentAndProof::all_from(&bytes[1..]), None);

        let swapped = [bundle.proofs()[1], bundle.proofs()[0]];
        assert_eq!(BlobBundle::verify(&blobs, &swapped), Err(KzgError::WrongProof));
        let few = &bundle.proofs()[..1];
        assert_eq!(BlobBundle::verify(&blobs, few), Err(KzgError::Count { got: 1, blobs: 2 }));
        let mut broken = bundle.proofs().to_vec();
        broken[0].commitment = FixedBytes::repeat_byte(0xff);
        assert!(matches!(BlobBundle::verify(&blobs, &broken), Err(KzgError::Malformed(_))));
    }

    /// A library's thread pool would not have the priority that the caller chose.
    #[test]
    fn one_thread_does_the_work() {
        const NAME: &str = "blobs-alone";
        // A thread without a name has that of the one which started it.
        let same_name = || {
            let threads = std::fs::read_dir("/proc/self/task").unwrap().flatten();
            let names = threads
                .filter_map(|thread| std::fs::read_to_string(thread.path().join("comm")).ok());
            names.filter(|name| name.trim_end() == NAME).count()
        };
        let compute = move || {
            BlobBundle::compute(vec![blob(1)], BlobForm::Eip4844, &|| true).unwrap();
            same_name()
        };
        let worker = std::thread::Builder::new().name(NAME.to_owned()).spawn(compute).unwrap();
        assert_eq!(worker.join().unwrap(), 1);
    }

    #[test]
    fn a_blob_of_bytes_that_are_no_elements_has_no_commitment() {
        let bad = Blob::repeat_byte(0xff);
        assert!(matches!(BlobBundle::hash_of(&bad), Err(KzgError::Malformed(_))));
        assert!(BlobBundle::compute(vec![bad], BlobForm::Eip4844, &|| true).is_err());
        let unwanted = BlobBundle::compute(vec![bad], BlobForm::Eip4844, &|| false);
        assert!(matches!(unwanted, Err(KzgError::Unwanted)), "it is not even read");
    }

    #[test]
    fn the_form_decides_what_the_pools_get() {
        let plain = BlobBundle::compute(vec![blob(3)], BlobForm::Eip4844, &|| true).unwrap();
        assert!(matches!(plain.sidecar(), BlobTransactionSidecarVariant::Eip4844(_)));
        let cells = BlobBundle::compute(vec![blob(3)], BlobForm::Eip7594, &|| true).unwrap();
        match cells.sidecar() {
            BlobTransactionSidecarVariant::Eip7594(sidecar) => {
                assert_eq!((sidecar.cell_proofs.len(), sidecar.commitments.len()), (128, 1));
            }
            other => panic!("{other:?}"),
        }
        assert_eq!(plain.versioned_hashes(), cells.versioned_hashes());

        let three =
            BlobBundle::compute(vec![blob(1), blob(2), blob(3)], BlobForm::Eip7594, &|| true)
                .unwrap();
        assert_eq!(Arc::new(three).split(2)[1..], [Arc::new(cells)]);
        let plain = Arc::new(plain);
        assert_eq!(plain.split(2), [plain]);
    }
}
