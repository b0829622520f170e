//! Sums of many points, each of which goes into some of many buckets.

use super::{
    LANES,
    curve::{Affine, Point, add_each},
    simd::Simd,
};

/// Sums that share an inversion.
const TOGETHER: usize = 1024;
/// In a bucket in which no point waits.
const EMPTY: u32 = u32::MAX;

/// A point by its place in a list, and a bucket that it goes into.
#[derive(Clone, Copy, Default)]
struct Entry {
    point: u32,
    bucket: u32,
}

/// Gives the sum of each bucket that has an entry, or none at all when two points with the same `x` meet.
///
/// A point waits in its bucket for the next one. Then both leave it, and their sum comes back as a new entry.
pub(crate) struct BucketSums<S> {
    simd: S,
    buckets: usize,
    points: Vec<Point>,
    entries: Vec<Entry>,
}

impl<S> BucketSums<S> {
    pub(crate) const fn new(simd: S, buckets: usize) -> Self {
        Self { simd, buckets, points: Vec::new(), entries: Vec::new() }
    }

    /// Each entry names one of these points, and a bucket.
    #[inline(always)]
    pub(crate) fn add(&mut self, points: &[Point], entries: impl Iterator<Item = (usize, usize)>) {
        let first = self.points.len();
        self.points.extend_from_slice(points);
        self.entries.extend(
            entries.map(|(point, bucket)| Entry {
                point: (first + point) as u32,
                bucket: bucket as u32,
            }),
        );
    }
}

impl<S: Simd> pulp::NullaryFnOnce for BucketSums<S> {
    type Output = Option<Vec<Option<Point>>>;

    #[inline(always)]
    fn call(self) -> Self::Output {
        let Self { simd, buckets, mut points, mut entries } = self;
        points.reserve(entries.len());
        let (mut waiting, mut pairs) =
            (vec![EMPTY; buckets], vec![(Entry::default(), 0); TOGETHER]);
        let mut sums = vec![Affine::from_lanes(simd, [&Point::default(); LANES]); TOGETHER / LANES];
        let mut others = sums.clone();
        loop {
            let mut count = 0;
            // Without a branch, which no processor could foresee.
            while count < TOGETHER
                && let Some(entry) = entries.pop()
            {
                let place = &mut waiting[entry.bucket as usize];
                pairs[count] = (entry, *place);
                count += usize::from(*place != EMPTY);
                *place = std::hint::select_unpredictable(*place == EMPTY, entry.point, EMPTY);
            }
            if count == 0 {
                return Some(
                    waiting.iter().map(|point| points.get(*point as usize).copied()).collect(),
                );
            }
            let (vectors, first) = (count.div_ceil(LANES), pairs[0]);
            pairs[count..vectors * LANES].fill(first);
            for (place, (entry, other)) in pairs[..vectors * LANES].iter().enumerate() {
                sums[place / LANES].set_lane(place % LANES, &points[entry.point as usize]);
                others[place / LANES].set_lane(place % LANES, &points[*other as usize]);
            }
            add_each(&mut sums[..vectors], &others)?;
            let new = pairs[..count].iter().zip(points.len() as u32..);
            entries.extend(new.map(|((entry, _), point)| Entry { point, ..*entry }));
            points.extend((0..count).map(|place| sums[place / LANES].lane(place % LANES)));
        }
    }
}
