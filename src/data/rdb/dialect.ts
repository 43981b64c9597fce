/**
 * Which version of the RDB format holds which data.
 *
 * Redis and Valkey share the format up to version 11. After that each has a dialect of its own, and neither reads the
 * other's. A version number implies its dialect. A value is always written with the oldest type that holds it, so only
 * values with an extension differ between the dialects.
 */
import type { WritableRdbVersion } from './format.js';

/** `classic`: up to version 11, which all servers read. `redis`: versions 12 to 79. `valkey`: from version 80 on. */
export type Dialect = 'classic' | 'redis' | 'valkey';

/** A part of a value that the classic format cannot hold. */
export type Extension =
  /** A hash has a field with an expire time. */
  | 'field-expiry'
  /** A stream remembers the ids of producers, or has its own limits for them (XADD IDMP, XCFGSET). */
  | 'stream-producers'
  /** A group of a stream has pending entries without a consumer (XNACK). */
  | 'released-entries';

export const NEWEST_CLASSIC_VERSION = 11;
/** The version of Redis 8.8, and the newest one that is written. */
export const NEWEST_REDIS_VERSION = 14;
/** The version of Redis 8.10, which adds hash templates. */
export const TEMPLATES_VERSION = 15;
/** The version of Valkey 9. */
export const VALKEY_VERSION = 80;
/** Valkey's magic has three digits. */
const LAST_VERSION = 999;

interface ExtensionFacts {
  /** Completes the sentence "The key …". */
  readonly description: string;
  /** The oldest RDB version of each dialect that can store the extension. */
  readonly since: Readonly<Partial<Record<Dialect, WritableRdbVersion>>>;
}

const FACTS: Readonly<Record<Extension, ExtensionFacts>> = {
  'released-entries': {
    description: 'is a stream with entries that XNACK has released',
    since: { redis: 14 },
  },
  'stream-producers': { description: 'is a stream with idempotent producers', since: { redis: 13 } },
  'field-expiry': { description: 'is a hash with fields that expire', since: { redis: 12, valkey: 80 } },
};

/** All extensions, the newest first. A version that holds one of them holds the following ones too. */
export const EXTENSIONS = Object.keys(FACTS) as readonly Extension[];

export function dialectOf(version: number): Dialect {
  if (version <= NEWEST_CLASSIC_VERSION) return 'classic';
  return version < VALKEY_VERSION ? 'redis' : 'valkey';
}

/** A later version is read as far as its types are known, because Redis and Valkey give each new layout a new type. */
export function isReadableVersion(version: number): boolean {
  return version <= LAST_VERSION;
}

/** Whether a version is later than all that this server writes, so that it may have unknown types. */
export function isLaterVersion(version: number): boolean {
  return version > NEWEST_REDIS_VERSION && version !== VALKEY_VERSION;
}

/** The oldest version of the dialect that holds the extension; null if there is none. */
export function versionFor(extension: Extension, dialect: Dialect): WritableRdbVersion | null {
  return FACTS[extension].since[dialect] ?? null;
}

export function holds(version: number, extension: Extension): boolean {
  return version >= (versionFor(extension, dialectOf(version)) ?? Infinity);
}

/** Completes the sentence "The key …" for a key whose value has an extension. */
export function describeExtension(extension: Extension): string {
  return FACTS[extension].description;
}
