//! The library's engine for the Reed-Solomon code, with a shorter way to locate the erasures among few shares.

use reed_solomon_simd::engine::{
    DefaultEngine, Engine, GF_MODULUS, GF_ORDER, GfElement, ShardsRefMut, tables::get_exp_log,
};

use super::MAX_SHARES;

/// Shares have no later places. The library rounds the number of one kind up to a power of two, and puts the other kind after it.
const PLACES: usize = 2 * MAX_SHARES;

#[derive(Default)]
pub(super) struct FewShares(DefaultEngine);

impl Engine for FewShares {
    fn fft(&self, data: &mut ShardsRefMut<'_>, at: usize, size: usize, used: usize, skew: usize) {
        self.0.fft(data, at, size, used, skew);
    }

    fn ifft(&self, data: &mut ShardsRefMut<'_>, at: usize, size: usize, used: usize, skew: usize) {
        self.0.ifft(data, at, size, used, skew);
    }

    fn mul(&self, share: &mut [[u8; 64]], log: GfElement) {
        self.0.mul(share, log);
    }

    /// Erased places are marked with a one. Each place gets the logarithm of the product of its distances to these. The
    /// library computes that for all 65,536 places, but reads only those of shares.
    fn eval_poly(places: &mut [GfElement; GF_ORDER], used: usize) {
        let (log, modulus) = (&get_exp_log().log, u32::from(GF_MODULUS));
        // Where all places after the shares count as erased, it is the inverse of the product for the others.
        let rest = places[GF_ORDER - 1];
        let few: Vec<usize> = (0..PLACES).filter(|place| places[*place] != rest).collect();
        let end = if rest == 0 { used } else { few.last().map_or(0, |last| last + 1) };
        for (place, product) in places[..end].iter_mut().enumerate() {
            let others = few.iter().filter(|other| **other != place);
            let sum = others.map(|other| u32::from(log[place ^ other])).sum::<u32>() % modulus;
            *product = if rest == 0 { sum } else { modulus - sum } as GfElement;
        }
    }
}
