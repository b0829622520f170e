//! Sums of many points, each of which goes into some of many buckets.

use std::cmp::Reverse;

use super::{
    LANES,
    curve::{Affine, Point, add_each},
    simd::Simd,
};

/// Vectors that share an inversion. More would not stay in the processor's cache.
const TOGETHER: usize = 128;
/// The entry before the first of a bucket.
const NONE: u32 = u32::MAX;

/// A point in a bucket, by its place in a list.
#[derive(Clone, Copy)]
struct Entry {
    point: u32,
    /// The entry that came into the same bucket before.
    below: u32,
}

#[derive(Clone, Copy)]
struct Bucket {
    number: u32,
    entries: u32,
    /// The last of them.
    top: u32,
}

/// Gives the sum of each bucket that has an entry, or none at all when two points with the same `x` meet.
///
/// The sum of a bucket stays in one lane, and gets a point in each round. Each round takes an inversion, so no bucket
/// should have far more than the others.
pub(crate) struct BucketSums<S> {
    simd: S,
    buckets: Vec<Bucket>,
    points: Vec<Point>,
    entries: Vec<Entry>,
}

impl<S> BucketSums<S> {
    pub(crate) fn new(simd: S, buckets: usize) -> Self {
        let buckets = (0..buckets as u32).map(|number| Bucket { number, entries: 0, top: NONE });
        Self { simd, buckets: buckets.collect(), points: Vec::new(), entries: Vec::new() }
    }

    /// Makes room for what will be [added](Self::add).
    pub(crate) fn reserve(&mut self, points: usize, entries: usize) {
        self.points.reserve(points);
        self.entries.reserve(entries);
    }

    /// Each entry names one of these points, and a bucket.
    #[inline(always)]
    pub(crate) fn add(&mut self, points: &[Point], entries: impl Iterator<Item = (usize, usize)>) {
        for (point, bucket) in entries {
            let bucket = &mut self.buckets[bucket];
            let below = std::mem::replace(&mut bucket.top, self.entries.len() as u32);
            bucket.entries += 1;
            self.entries.push(Entry { point: (self.points.len() + point) as u32, below });
        }
        self.points.extend_from_slice(points);
    }
}

impl<S: Simd> BucketSums<S> {
    /// Moves a point of each bucket into its lane.
    #[inline(always)]
    fn take(&self, buckets: &mut [Bucket], into: &mut [Affine<S>]) {
        for (buckets, vector) in buckets.chunks_mut(LANES).zip(&mut *into) {
            for (lane, bucket) in buckets.iter_mut().enumerate() {
                let Entry { point, below } = self.entries[bucket.top as usize];
                (bucket.top, bucket.entries) = (below, bucket.entries - 1);
                vector.set_lane(lane, &self.points[point as usize]);
            }
        }
    }
}

/// The vectors of so many lanes. Those left over do what the first does: their own points might meet.
#[inline(always)]
fn padded<S: Simd>(vectors: &mut [Affine<S>], lanes: usize) -> &mut [Affine<S>] {
    let first = vectors[0].lane(0);
    for lane in lanes..lanes.next_multiple_of(LANES) {
        vectors[lane / LANES].set_lane(lane % LANES, &first);
    }
    &mut vectors[..lanes.div_ceil(LANES)]
}

impl<S: Simd> pulp::NullaryFnOnce for BucketSums<S> {
    type Output = Option<Vec<Option<Point>>>;

    #[inline(always)]
    fn call(mut self) -> Self::Output {
        let mut buckets = std::mem::take(&mut self.buckets);
        let mut all = vec![None; buckets.len()];
        buckets.retain(|bucket| bucket.entries > 0);
        buckets.sort_unstable_by_key(|bucket| Reverse(bucket.entries));
        let blank = Affine::from_lanes(self.simd, [&Point::default(); LANES]);
        let mut sums = vec![blank; TOGETHER.min(buckets.len().div_ceil(LANES))];
        let mut next = sums.clone();
        for buckets in buckets.chunks_mut(TOGETHER * LANES) {
            self.take(buckets, &mut sums);
            for last in (0..buckets.len()).rev() {
                while buckets[last].entries > 0 {
                    self.take(&mut buckets[..=last], &mut next);
                    add_each(padded(&mut sums, last + 1), padded(&mut next, last + 1))?;
                }
                all[buckets[last].number as usize] = Some(sums[last / LANES].lane(last % LANES));
            }
        }
        Some(all)
    }
}
