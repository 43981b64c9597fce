/** Passes the encoding thresholds of the configuration to the keyspace, which must not import the configuration. */
import type { ServerConfig } from '../../config/server-config.js';
import type { EncodingLimits } from '../../keyspace/encoding-limits.js';
import type { HashSeed } from '../../keyspace/store/key-hash.js';

/**
 * Reads the current values, so a threshold changed by CONFIG SET applies from the next write on, as in Redis.
 * @param hashSeed random, so that clients cannot choose keys that collide
 */
export function encodingLimitsOf(config: ServerConfig, hashSeed: HashSeed): EncodingLimits {
  const { values } = config;
  return {
    hashSeed,
    get listMaxListpackSize() {
      return values['list-max-listpack-size'];
    },
    get hashMaxListpackEntries() {
      return values['hash-max-listpack-entries'];
    },
    get hashMaxListpackValue() {
      return values['hash-max-listpack-value'];
    },
    get setMaxIntsetEntries() {
      return values['set-max-intset-entries'];
    },
    get setMaxListpackEntries() {
      return values['set-max-listpack-entries'];
    },
    get setMaxListpackValue() {
      return values['set-max-listpack-value'];
    },
    get zsetMaxListpackEntries() {
      return values['zset-max-listpack-entries'];
    },
    get zsetMaxListpackValue() {
      return values['zset-max-listpack-value'];
    },
    get streamNodeMaxBytes() {
      return values['stream-node-max-bytes'];
    },
    get streamNodeMaxEntries() {
      return values['stream-node-max-entries'];
    },
    get streamIdmpDurationSeconds() {
      return values['stream-idmp-duration'];
    },
    get streamIdmpMaxSize() {
      return values['stream-idmp-maxsize'];
    },
  };
}
