//! Sums of many points, each of which goes into one of many buckets.

use ekzg_bls12_381::{G1Point, traits::Field};

/// Sums that share an inversion.
const TOGETHER: usize = 512;

/// A point waits in its bucket for the next one. Then both leave, and their sum comes back as a new point.
///
/// The two must not have the same `x`. For sums of different entries of a table that would take the secret of the setup.
pub(crate) struct Buckets {
    waiting: Vec<Option<G1Point>>,
    pairs: Vec<(usize, G1Point, G1Point)>,
}

impl Buckets {
    pub(crate) fn new(count: usize) -> Self {
        Self { waiting: vec![None; count], pairs: Vec::with_capacity(TOGETHER) }
    }

    pub(crate) fn add(&mut self, bucket: usize, point: G1Point) {
        self.put(bucket, point);
        if self.pairs.len() >= TOGETHER {
            self.add_pairs();
        }
    }

    /// Of each bucket that has got a point.
    pub(crate) fn sums(mut self) -> Vec<Option<G1Point>> {
        while !self.pairs.is_empty() {
            self.add_pairs();
        }
        self.waiting
    }

    fn put(&mut self, bucket: usize, point: G1Point) {
        match self.waiting[bucket].take() {
            Some(other) => self.pairs.push((bucket, other, point)),
            None => self.waiting[bucket] = Some(point),
        }
    }

    fn add_pairs(&mut self) {
        let sums = self.pairs.drain(..).map(|(bucket, one, other)| Sum {
            bucket,
            x: other.x(),
            y: one.x(),
            slope: other.y(),
            one_y: one.y(),
            other_x: other.x(),
        });
        let mut sums: Vec<_> = sums.collect();
        add_all(&mut sums);
        for Sum { bucket, x, y, .. } in &sums {
            self.put(*bucket, G1Point::from_raw_unchecked(*x, *y, false));
        }
    }
}

/// The sum of two points, computed in place: the processor stalls when it copies a number that the library has just written.
struct Sum<F> {
    bucket: usize,
    /// At first `x` of the other point, then the width between the two.
    x: F,
    /// At first `x` of the one point.
    y: F,
    /// At first `y` of the other point.
    slope: F,
    one_y: F,
    other_x: F,
}

fn add_all<F: Field>(sums: &mut [Sum<F>]) {
    // Each height is multiplied by the widths before its own, and then divided by those and its own.
    let mut widths = F::ONE;
    for Sum { x: width, y: one_x, slope, one_y, .. } in sums.iter_mut() {
        *width -= &*one_x;
        *slope -= &*one_y;
        *slope *= &widths;
        widths *= &*width;
    }
    let mut inverse = widths.invert().expect("no two points have the same x");
    for Sum { x: width, slope, .. } in sums.iter_mut().rev() {
        *slope *= &inverse;
        inverse *= &*width;
    }
    for Sum { x, y, slope, one_y, other_x, .. } in sums {
        // slope² - one.x - other.x
        *x = *slope;
        *x *= &*slope;
        *x -= &*y;
        *x -= &*other_x;
        // slope · (one.x - x) - one.y
        *y -= &*x;
        *y *= &*slope;
        *y -= &*one_y;
    }
}
