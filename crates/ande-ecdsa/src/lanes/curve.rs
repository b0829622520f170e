//! Points of the curve `y² = x³ + 7`, eight at once.

use alloy_primitives::U256;
use core::arch::x86_64::__mmask8;

use super::{
    LANES,
    field::{Element, Limbs},
    inversion::invert_all,
    simd::Simd,
};

/// Both coordinates of one point, as they are in a lane.
pub(crate) type Point = [Limbs; 2];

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
        let y = Self::square_of_y(x).root();
        let points = Self { x, y }.signed(y.is_odd() ^ odd);
        (points, points.on_curve())
    }

    #[inline(always)]
    fn square_of_y(x: Element<S>) -> Element<S> {
        x.square() * x + Element::splat(x.simd(), U256::from(7))
    }

    /// The lanes whose coordinates are those of a point.
    #[inline(always)]
    pub(crate) fn on_curve(self) -> __mmask8 {
        (self.y.square() - Self::square_of_y(self.x)).is_zero()
    }

    #[inline(always)]
    pub(crate) fn from_lanes(simd: S, points: [&Point; LANES]) -> Self {
        let x = Element::from_lanes(simd, points.map(|[x, _]| *x));
        Self { x, y: Element::from_lanes(simd, points.map(|[_, y]| *y)) }
    }

    #[inline(always)]
    pub(crate) fn lane(&self, lane: usize) -> Point {
        [self.x.lane(lane), self.y.lane(lane)]
    }

    #[inline(always)]
    pub(crate) fn set_lane(&mut self, lane: usize, [x, y]: &Point) {
        self.x.set_lane(lane, x);
        self.y.set_lane(lane, y);
    }

    /// The opposite points in the lanes of the mask.
    #[inline(always)]
    pub(crate) fn signed(self, negative: __mmask8) -> Self {
        Self { y: self.y.negated().or(negative, self.y), ..self }
    }

    /// These points in the lanes of the mask, the others elsewhere.
    #[inline(always)]
    pub(crate) fn or(self, mask: __mmask8, other: Self) -> Self {
        Self { x: self.x.or(mask, other.x), y: self.y.or(mask, other.y) }
    }

    /// Both coordinates of each point, 32 bytes each.
    #[inline(always)]
    pub(crate) fn to_bytes(self) -> [[u8; 64]; LANES] {
        let (x, y) = (self.x.to_numbers(), self.y.to_numbers());
        std::array::from_fn(|lane| {
            pulp::cast([x[lane].to_be_bytes::<32>(), y[lane].to_be_bytes::<32>()])
        })
    }
}

/// Adds to each point the other at its place; where those are fewer, they begin again. Since all share an inversion, a sum
/// takes six products, and one with [`Jacobian::plus`] eleven. None when any two of them have the same `x`.
#[inline(always)]
pub(crate) fn add_each<S: Simd>(points: &mut [Affine<S>], others: &[Affine<S>]) -> Option<()> {
    let mut widths = Vec::with_capacity(points.len());
    for (point, other) in points.iter().zip(others.iter().cycle()) {
        widths.push(other.x - point.x);
    }
    invert_all(&mut widths)?;
    for ((point, other), inverse) in points.iter_mut().zip(others.iter().cycle()).zip(&widths) {
        let slope = (other.y - point.y) * *inverse;
        let x = slope.square() - point.x - other.x;
        *point = Affine { x, y: slope * (point.x - x) - point.y };
    }
    Some(())
}

/// The coordinates of points, which share an inversion; in lanes without a point, anything.
#[inline(always)]
pub(crate) fn to_affine<S: Simd>(points: &[Jacobian<S>]) -> Option<Vec<Affine<S>>> {
    let mut inverses = Vec::with_capacity(points.len());
    for Jacobian { z, .. } in points {
        inverses.push(Element::splat(z.simd(), U256::ONE).or(z.is_zero(), *z));
    }
    invert_all(&mut inverses)?;
    let mut affine = Vec::with_capacity(points.len());
    for (point, inverse) in points.iter().zip(inverses) {
        let square = inverse.square();
        affine.push(Affine { x: point.x * square, y: point.y * (square * inverse) });
    }
    Some(affine)
}

impl<S: Simd> Jacobian<S> {
    #[inline(always)]
    pub(crate) fn of(Affine { x, y }: Affine<S>) -> Self {
        Self { x, y, z: Element::splat(x.simd(), U256::ONE) }
    }

    /// The lanes that have a point.
    #[inline(always)]
    pub(crate) fn lanes(&self) -> __mmask8 {
        !self.z.is_zero()
    }

    #[inline(always)]
    pub(crate) fn double(self) -> Self {
        let (xx, yy) = (self.x.square(), self.y.square());
        let slope = xx.times::<3>();
        let part = (self.x * yy).times::<4>();
        let x = slope.square().minus::<1>(part);
        let y = (slope * (part - x)).minus::<3>(yy.square());
        Self { x, y, z: (self.y * self.z).times::<2>() }
    }

    /// The sum; no point where both have the same `x`.
    #[inline(always)]
    pub(crate) fn plus(self, other: Affine<S>) -> Self {
        let zz = self.z.square();
        let (width, height) = (other.x * zz - self.x, other.y * (zz * self.z) - self.y);
        let square = width.square();
        let cube = square * width;
        let part = self.x * square;
        let x = (height.square() - cube).minus::<1>(part);
        let y = height * (part - x) - self.y * cube;
        Self { x, y, z: self.z * width }
    }
}
