//! Every backend of this CPU against c-kzg, with which Ethereum's clients verify blobs.

use alloy_primitives::keccak256;
use ekzg_bls12_381::traits::Field as _;
use ekzg_polynomial::{domain::Domain, poly_coeff::PolyCoeff};

use super::*;
use crate::{KNOWN_COMMITMENT, known_blob, polynomial::bit_reversed, reference};

fn backends() -> Vec<Arch> {
    [
        Some(Arch::Scalar),
        #[cfg(target_arch = "x86_64")]
        pulp::x86::V3::try_new().map(Arch::V3),
        #[cfg(target_arch = "x86_64")]
        pulp::x86::V4::try_new().map(Arch::V4),
    ]
    .into_iter()
    .flatten()
    .collect()
}

fn any(seed: usize) -> Scalar {
    reduce_bytes_to_scalar_bias(keccak256(seed.to_be_bytes()).0)
}

/// A factor in which every digit of so many bits is `digit`.
fn repeated(digit: u64, bits: u64) -> Scalar {
    let (base, digit) = (Scalar::from(1 << bits), Scalar::from(digit));
    (0..250 / bits).fold(Scalar::ZERO, |higher, _| higher * base + digit)
}

/// The blob of a polynomial. Its coefficients decide which points go into which bucket.
fn with_coefficients(coefficient: impl Fn(usize) -> Scalar) -> Blob {
    let polynomial = PolyCoeff((0..FIELD_ELEMENTS_PER_BLOB).map(coefficient).collect());
    let values = Domain::new(FIELD_ELEMENTS_PER_BLOB).fft_scalars(polynomial);
    Blob::from_slice(&Vec::from_iter(bit_reversed(&values).flat_map(Scalar::to_bytes_be)))
}

fn by_c_kzg(blob: &Blob, with_cells: bool) -> Proved {
    let (library, blob) = (c_kzg::ethereum_kzg_settings(0), c_kzg::Blob::new(blob.0));
    let commitment = library.blob_to_kzg_commitment(&blob).unwrap().to_bytes();
    let proof = library.compute_blob_kzg_proof(&blob, &commitment).unwrap().to_bytes();
    let mut cells = Vec::new();
    if with_cells {
        let (_, proofs) = library.compute_cells_and_kzg_proofs(&blob).unwrap();
        cells.extend(proofs.iter().map(|proof| Point::new(proof.to_bytes().into_inner())));
    }
    Proved { commitment: (*commitment).into(), proof: (*proof).into(), cells }
}

/// One test, because every process takes seconds to make the tables.
#[test]
fn every_backend_proves_as_c_kzg_does_and_the_reference_accepts_only_that() {
    let only = |power: usize| with_coefficients(|it| Scalar::from(u64::from(it == power)));
    let all = |coefficient: Scalar| with_coefficients(|_| coefficient);
    let nonzero_if = |condition: bool, scalar| if condition { scalar } else { Scalar::ZERO };
    let with_cells = [
        ("known", known_blob()),
        ("zero", Blob::ZERO),
        ("the first power above a cell", only(64)),
        ("the period of a cell", with_coefficients(|it| nonzero_if(it % 64 == 0, any(0)))),
        (
            "the largest digits of cells",
            with_coefficients(|it| nonzero_if(it < 64, repeated(512, 10) * Scalar::from(128))),
        ),
    ];
    let without_cells = [
        ("the largest element", with_coefficients(|it| nonzero_if(it == 0, -Scalar::ONE))),
        ("the lowest power", only(1)),
        ("the highest power", only(4_095)),
        ("one bucket", all(Scalar::ONE)),
        ("the largest positive digits", all(repeated(4_096, 13))),
        ("the largest negative digits", all(repeated(4_097, 13))),
        ("a carry through all digits", all(repeated(8_191, 13))),
        ("alternating signs", with_coefficients(|it| if it % 2 == 0 { any(1) } else { -any(1) })),
    ];
    for (blobs, with_cells) in [(&with_cells[..], true), (&without_cells[..], false)] {
        for (name, blob) in blobs {
            let expected = by_c_kzg(blob, with_cells);
            assert!(reference::accepts(blob, &expected), "{name}");
            for arch in backends() {
                let proved = commit_and_prove(arch, blob, with_cells).unwrap();
                assert_eq!(proved, expected, "{name}, {arch:?}");
            }
        }
    }

    let (blob, right) = (known_blob(), by_c_kzg(&known_blob(), true));
    assert_eq!(right.commitment, KNOWN_COMMITMENT);
    let faults: [fn(&mut Proved); 6] = [
        |it| it.commitment = it.proof,
        |it| it.proof = it.commitment,
        |it| it.cells[0] = it.proof,
        |it| it.cells.swap(126, 127),
        |it| it.cells[64] = Point::ZERO,
        |it| it.cells.truncate(127),
    ];
    for (index, fault) in faults.into_iter().enumerate() {
        let mut wrong = right.clone();
        fault(&mut wrong);
        assert!(!reference::accepts(&blob, &wrong), "fault {index}");
    }
}
