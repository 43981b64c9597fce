/**
 * The directives that determine the encoding of values, and their defaults in Redis 7.2.
 *
 * A value reads this object whenever it grows, so a CONFIG SET also affects
 * existing values, as in Redis.
 */
import type { HashSeed } from './store/key-hash.js';

export interface EncodingLimits {
  /** The secret seed of the server's dictionaries. */
  readonly hashSeed: HashSeed;
  /** `list-max-listpack-size`: -1 to -5 for 4 to 64 KiB per node, positive for a count of elements. */
  readonly listMaxListpackSize: number;
  readonly hashMaxListpackEntries: number;
  readonly hashMaxListpackValue: number;
  readonly setMaxIntsetEntries: number;
  readonly setMaxListpackEntries: number;
  readonly setMaxListpackValue: number;
  readonly zsetMaxListpackEntries: number;
  readonly zsetMaxListpackValue: number;
  /** 0 means no limit. */
  readonly streamNodeMaxBytes: number;
  /** 0 means no limit. */
  readonly streamNodeMaxEntries: number;
  /** For streams without limits of their own: how long, and how many, message ids of a producer are remembered. */
  readonly streamIdmpDurationSeconds: number;
  readonly streamIdmpMaxSize: number;
}

export const DEFAULT_ENCODING_LIMITS: EncodingLimits = {
  hashSeed: new Int32Array(2),
  listMaxListpackSize: -2,
  hashMaxListpackEntries: 512,
  hashMaxListpackValue: 64,
  setMaxIntsetEntries: 512,
  setMaxListpackEntries: 128,
  setMaxListpackValue: 64,
  zsetMaxListpackEntries: 128,
  zsetMaxListpackValue: 64,
  streamNodeMaxBytes: 4096,
  streamNodeMaxEntries: 100,
  streamIdmpDurationSeconds: 100,
  streamIdmpMaxSize: 100,
};
