//! Points of the curve `y² = x³ + 7`, eight at once.

use std::ops::Add;

use alloy_primitives::U256;
use core::arch::x86_64::{__m512i, __mmask8};
use pulp::cast;

use super::{
    LANES,
    factors::{HALF_BITS, MULTIPLES},
    field::Element,
    simd::Simd,
    words::{Words as _, splat},
};

/// Points by their coordinates.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Affine<S: Simd> {
    pub(crate) x: Element<S>,
    pub(crate) y: Element<S>,
}

/// Points `(x / z², y / z³)`. Where `z` is zero there is none.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Jacobian<S: Simd> {
    x: Element<S>,
    y: Element<S>,
    z: Element<S>,
}

impl<S: Simd> Affine<S> {
    /// The points with these `x` whose `y` is odd in the lanes of the mask, and the lanes in which
    /// there is one.
    #[inline(always)]
    pub(crate) fn with_x(x: Element<S>, odd: __mmask8) -> (Self, __mmask8) {
        let square = x.square() * x + Element::splat(x.simd(), U256::from(7));
        let y = square.root();
        let on_curve = (y.square() - square).is_zero();
        (Self { x, y: y.negated().or(y.is_odd() ^ odd, y) }, on_curve)
    }
}

impl<S: Simd> Jacobian<S> {
    #[inline(always)]
    fn of(Affine { x, y }: Affine<S>) -> Self {
        Self { x, y, z: Element::splat(x.simd(), U256::ONE) }
    }

    #[inline(always)]
    fn or(self, mask: __mmask8, other: Self) -> Self {
        Self {
            x: self.x.or(mask, other.x),
            y: self.y.or(mask, other.y),
            z: self.z.or(mask, other.z),
        }
    }

    /// None but in these lanes.
    #[inline(always)]
    pub(crate) fn only(self, mask: __mmask8) -> Self {
        Self { z: self.z.or(mask, Element::splat(self.z.simd(), U256::ZERO)), ..self }
    }

    #[inline(always)]
    fn double(self) -> Self {
        let (xx, yy) = (self.x.square(), self.y.square());
        let slope = xx.times::<3>();
        let part = (self.x * yy).times::<4>();
        let x = slope.square().minus::<1>(part);
        let y = (slope * (part - x)).minus::<3>(yy.square());
        Self { x, y, z: (self.y * self.z).times::<2>() }
    }

    /// The sum, and by what it multiplied `z`.
    #[inline(always)]
    fn plus(self, other: Affine<S>) -> (Self, Element<S>) {
        let zz = self.z.square();
        self.sum(other.x * zz, other.y * (zz * self.z))
    }

    /// The sum with the point that has these coordinates for the same `z`.
    #[inline(always)]
    fn sum(self, x: Element<S>, y: Element<S>) -> (Self, Element<S>) {
        let (width, height) = (x - self.x, y - self.y);
        let square = width.square();
        let cube = square * width;
        let part = self.x * square;
        let x = (height.square() - cube).minus::<1>(part);
        let y = height * (part - x) - self.y * cube;
        (Self { x, y, z: self.z * width }, width)
    }
}

impl<S: Simd> Add for Jacobian<S> {
    type Output = Self;

    #[inline(always)]
    fn add(self, other: Self) -> Self {
        let (one, two) = (self.z.square(), other.z.square());
        let common = Self { x: self.x * two, y: self.y * (two * other.z), z: self.z * other.z };
        common.sum(other.x * one, other.y * (one * self.z)).0
    }
}

/// A sum of points, some lanes of which may have none so far.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Sum<S: Simd> {
    total: Jacobian<S>,
    empty: __mmask8,
}

impl<S: Simd> Sum<S> {
    #[inline(always)]
    pub(crate) fn empty(simd: S) -> Self {
        let zero = Element::splat(simd, U256::ZERO);
        Self { total: Jacobian { x: zero, y: zero, z: zero }, empty: __mmask8::MAX }
    }

    /// Makes room for the next digit.
    #[inline(always)]
    pub(crate) fn shift(&mut self) {
        for _ in 0..HALF_BITS {
            self.total = self.total.double();
        }
    }

    /// Adds the points chosen for these digits: nothing for zero, the opposite for a negative one.
    #[inline(always)]
    pub(crate) fn add(&mut self, chosen: Affine<S>, digits: __m512i) {
        let avx = chosen.x.simd().words();
        let zero = splat(0);
        let some = !avx.equal(digits, zero);
        let negative = avx.greater(zero, digits);
        let chosen = Affine { y: chosen.y.negated().or(negative, chosen.y), ..chosen };
        let (sum, _) = self.total.plus(chosen);
        let sum = Jacobian::of(chosen).or(self.empty, sum);
        self.total = sum.or(some, self.total);
        self.empty &= !some;
    }

    #[inline(always)]
    pub(crate) const fn total(self) -> Jacobian<S> {
        self.total
    }
}

/// One to eight times a point, and the same for its multiple by the root of one, with coordinates
/// for a common `z`. Since that makes no difference to the formulas of this curve, only the result
/// has to be scaled back.
pub(crate) struct Multiples<S: Simd> {
    x: [[Element<S>; MULTIPLES]; 2],
    y: [Element<S>; MULTIPLES],
    z: Element<S>,
}

impl<S: Simd> Multiples<S> {
    #[inline(always)]
    pub(crate) fn of(point: Affine<S>) -> Self {
        let first = Jacobian::of(point);
        let mut all = [first; MULTIPLES];
        let mut steps = [first.z; MULTIPLES];
        all[1] = first.double();
        steps[1] = all[1].z;
        for times in 2..MULTIPLES {
            (all[times], steps[times]) = all[times - 1].plus(point);
        }
        let z = all[MULTIPLES - 1].z;
        let mut scale = first.z;
        for times in (0..MULTIPLES).rev() {
            let square = scale.square();
            all[times].x = all[times].x * square;
            all[times].y = all[times].y * (square * scale);
            scale = scale * steps[times];
        }
        let beta = Element::beta(z.simd());
        let x = all.map(|point| point.x);
        let mut others = x;
        for x in &mut others {
            *x = *x * beta;
        }
        Self { x: [x, others], y: all.map(|point| point.y), z }
    }

    /// The multiples for the sizes of these digits, of the point or of its multiple.
    #[inline(always)]
    pub(crate) fn choose(&self, half: usize, digits: __m512i) -> Affine<S> {
        let avx = self.z.simd().words();
        let sizes = cast(cast::<_, [i64; LANES]>(digits).map(i64::unsigned_abs));
        let mut chosen = Affine { x: self.x[half][0], y: self.y[0] };
        for times in 1..MULTIPLES {
            let here = avx.equal(sizes, splat(times as i64 + 1));
            chosen.x = self.x[half][times].or(here, chosen.x);
            chosen.y = self.y[times].or(here, chosen.y);
        }
        chosen
    }

    /// A sum of these with its real `z`.
    #[inline(always)]
    pub(crate) fn scale_back(&self, sum: Jacobian<S>) -> Jacobian<S> {
        Jacobian { z: sum.z * self.z, ..sum }
    }
}

/// Both coordinates of each point, 32 bytes each. All points share an inversion.
#[inline(always)]
pub(crate) fn to_affine<S: Simd>(
    simd: S,
    points: &[Jacobian<S>],
) -> Vec<[Option<[u8; 64]>; LANES]> {
    let one = Element::splat(simd, U256::ONE);
    let mut product = one;
    let mut prepared = Vec::with_capacity(points.len());
    for point in points {
        let none = point.z.is_zero();
        let point = Jacobian { z: one.or(none, point.z), ..*point };
        prepared.push((none, point, product));
        product = product * point.z;
    }
    let mut inverse = product.inverse();
    let mut keys = Vec::with_capacity(points.len());
    for (none, point, before) in prepared.into_iter().rev() {
        let one = inverse * before;
        inverse = inverse * point.z;
        let square = one.square();
        let x = (point.x * square).to_numbers();
        let y = (point.y * (square * one)).to_numbers();
        keys.push(std::array::from_fn(|lane| {
            let mut key = [0; 64];
            key[..32].copy_from_slice(&x[lane].to_be_bytes::<32>());
            key[32..].copy_from_slice(&y[lane].to_be_bytes::<32>());
            (none >> lane & 1 == 0).then_some(key)
        }));
    }
    keys.reverse();
    keys
}
