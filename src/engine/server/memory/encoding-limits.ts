/** Passes the encoding thresholds of the configuration to the keyspace, which must not import the configuration. */
import type { ServerConfig } from '../../../base/config/server-config.js';
import type { EncodingLimits } from '../../../data/keyspace/encoding-limits.js';
import type { HashSeed } from '../../../data/keyspace/store/key-hash.js';

/**
 * Reads the current values, so a threshold changed by CONFIG SET applies from the next write on, as in Redis.
 * @param hashSeed random, so that clients cannot choose keys that collide
 */
export function encodingLimitsOf(config: ServerConfig, hashSeed: HashSeed): EncodingLimits {
  return new ConfiguredLimits(config.values, hashSeed);
}

/** A class, because V8 keeps an object literal with getters as a slow dictionary. */
class ConfiguredLimits implements EncodingLimits {
  constructor(
    private readonly values: ServerConfig['values'],
    readonly hashSeed: HashSeed,
  ) {}

  get listMaxListpackSize(): number {
    return this.values['list-max-listpack-size'];
  }

  get hashMaxListpackEntries(): number {
    return this.values['hash-max-listpack-entries'];
  }

  get hashMaxListpackValue(): number {
    return this.values['hash-max-listpack-value'];
  }

  get setMaxIntsetEntries(): number {
    return this.values['set-max-intset-entries'];
  }

  get setMaxListpackEntries(): number {
    return this.values['set-max-listpack-entries'];
  }

  get setMaxListpackValue(): number {
    return this.values['set-max-listpack-value'];
  }

  get zsetMaxListpackEntries(): number {
    return this.values['zset-max-listpack-entries'];
  }

  get zsetMaxListpackValue(): number {
    return this.values['zset-max-listpack-value'];
  }

  get streamNodeMaxBytes(): number {
    return this.values['stream-node-max-bytes'];
  }

  get streamNodeMaxEntries(): number {
    return this.values['stream-node-max-entries'];
  }

  get streamIdmpDurationSeconds(): number {
    return this.values['stream-idmp-duration'];
  }

  get streamIdmpMaxSize(): number {
    return this.values['stream-idmp-maxsize'];
  }
}
