/**
 * A histogram of command durations with constant relative precision. Each octave has 64 buckets, so a value is off
 * by at most 1/64, like in HDR histograms with two significant figures. Recording takes a few integer operations. A
 * histogram has 12 KiB.
 */

const SUB_BUCKET_BITS = 6;
const SUB_BUCKETS = 1 << SUB_BUCKET_BITS;
/** Values below this have a bucket each. */
const LINEAR_LIMIT = SUB_BUCKETS * 2;
/** As in Redis, longer times count as one second. */
const MAX_NANOSECONDS = 1_000_000_000;
const BUCKETS = bucketOf(MAX_NANOSECONDS) + 1;

export class LatencyHistogram {
  /** Doubles, because one bucket of a busy command passes 2^32 within weeks. */
  private readonly counts = new Float64Array(BUCKETS);
  private total = 0;

  get count(): number {
    return this.total;
  }

  record(milliseconds: number, count = 1): void {
    const nanoseconds = milliseconds * 1e6;
    const bounded = nanoseconds >= MAX_NANOSECONDS ? MAX_NANOSECONDS : nanoseconds < 1 ? 1 : nanoseconds | 0;
    const bucket = bucketOf(bounded);
    this.counts[bucket] = (this.counts[bucket] ?? 0) + count;
    this.total += count;
  }

  /** The duration in microseconds that `percentile` (0 to 100) percent of the values do not exceed. */
  microsecondsAt(percentile: number): number {
    const wanted = Math.max(1, Math.ceil((this.total * percentile) / 100));
    let seen = 0;
    for (let bucket = 0; bucket < BUCKETS; bucket++) {
      seen += this.counts[bucket] ?? 0;
      if (seen >= wanted) return highestOf(bucket) / 1000;
    }
    return 0;
  }

  /** The cumulative counts up to 1, 2, 4, ... microseconds, from the first limit with any value to the first with all. */
  byPowersOfTwo(): { readonly microseconds: number; readonly count: number }[] {
    const rows: { microseconds: number; count: number }[] = [];
    let seen = 0;
    let bucket = 0;
    for (let microseconds = 1; seen < this.total && bucket < BUCKETS; microseconds *= 2) {
      const before = seen;
      while (bucket < BUCKETS && highestOf(bucket) < microseconds * 1024) {
        seen += this.counts[bucket] ?? 0;
        bucket++;
      }
      if (seen > before) rows.push({ microseconds, count: seen });
    }
    return rows;
  }
}

function bucketOf(nanoseconds: number): number {
  if (nanoseconds < LINEAR_LIMIT) return nanoseconds;
  const shift = 31 - Math.clz32(nanoseconds) - SUB_BUCKET_BITS;
  return shift * SUB_BUCKETS + (nanoseconds >>> shift);
}

/** The largest value that falls into a bucket. */
function highestOf(bucket: number): number {
  if (bucket < LINEAR_LIMIT) return bucket;
  const shift = Math.floor(bucket / SUB_BUCKETS) - 1;
  const leading = bucket - shift * SUB_BUCKETS;
  return (leading + 1) * 2 ** shift - 1;
}
