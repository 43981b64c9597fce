/**
 * The fingerprint of a dataset. Keys fall into buckets by their names, and a bucket holds the sum of its keys' hashes, so their order
 * does not matter. The keys of chosen buckets are also listed, to find those in which two datasets differ.
 */
import type { Hasher } from './hasher.js';

export const BUCKET_BYTES = 8;
/** Used instead of a database number: the "key" is a function library. */
export const FUNCTIONS = -1;
const MAX_LISTED_KEYS = 10_000;
const MAX_NAME_BYTES = 256;

/** The id is a hash of the database and the whole name. The hash is that of the value and the expiry time. */
export type ListedKey = readonly [id: string, database: number, name: string, hash: string];
export type KeyLabel = readonly [id: string, database: number, name: string];

export class Fingerprint {
  readonly sums: Buffer;
  /** Null if the chosen buckets have too many keys. */
  listed: ListedKey[] | null = [];
  private readonly view: DataView;
  private readonly isChosen: Uint8Array;

  constructor(
    private readonly bucketCount: number,
    chosenBuckets: readonly number[],
  ) {
    this.sums = Buffer.alloc(bucketCount * BUCKET_BYTES);
    this.view = new DataView(this.sums.buffer, this.sums.byteOffset, this.sums.length);
    this.isChosen = new Uint8Array(bucketCount);
    for (const bucket of chosenBuckets) this.isChosen[bucket] = 1;
  }

  bucketOf(keyHash: Hasher): number {
    return (keyHash.low >>> 2) % this.bucketCount;
  }

  /** Null if the key is not to be listed. */
  labelOf(
    bucket: number,
    keyHash: Hasher,
    database: number,
    entry: { readonly key: string },
  ): KeyLabel | null {
    if (this.isChosen[bucket] === 0) return null;
    const { key } = entry;
    const name = key.length > MAX_NAME_BYTES ? `${key.slice(0, MAX_NAME_BYTES)}...` : key;
    return [keyHash.toString(), database, name];
  }

  add(bucket: number, label: KeyLabel | null, hash: Hasher): void {
    const { view } = this;
    const at = bucket * BUCKET_BYTES;
    hash.finish();
    view.setInt32(at, view.getInt32(at, true) + hash.high, true);
    view.setInt32(at + 4, view.getInt32(at + 4, true) + hash.low, true);
    if (label === null || this.listed === null) return;
    if (this.listed.push([...label, hash.toString()]) > MAX_LISTED_KEYS) this.listed = null;
  }
}
