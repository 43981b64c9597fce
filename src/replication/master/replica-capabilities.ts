/** Infers from a replica's handshake which snapshots and commands it understands. Pure. */
import type { Reader } from '../../engine/persistence/snapshot/rdb-version-choice.js';

/** The capability by which a Vedette replica announces that it reads all RDB dialects. */
export const ALL_DIALECTS_CAPABILITY = 'all-dialects';
/** Redis announces this capability from 8.0 on, and never its version. */
export const REDIS_8_CAPABILITY = 'rdb-channel-repl';

/** The servers that understand only a part of what this server can send. */
export const LIMITED_KINDS = ['classic', 'redis8', 'valkey8', 'valkey9'] as const;

/** `classic`: Redis before 8, and Vedette without dialects. */
export type LimitedKind = (typeof LIMITED_KINDS)[number];
export type ReplicaKind = LimitedKind | 'any';

/** The fields of a handshake that reveal the kind of replica. */
export interface HandshakeCapabilities {
  readonly listeningPort: number;
  readonly readsAllDialects: boolean;
  readonly isRedis8: boolean;
  /** `REPLCONF version`, which only Valkey sends, from {@link valkeyVersionOf}; null without it. */
  readonly valkeyVersion: number | null;
}

const READERS: Readonly<Record<LimitedKind, Reader>> = {
  classic: { name: 'a replica on the level of Redis 7.2', dialect: 'classic' },
  redis8: { name: 'Redis 8', dialect: 'redis' },
  valkey8: { name: 'Valkey 8', dialect: 'classic' },
  valkey9: { name: 'Valkey 9', dialect: 'valkey' },
};

/** A number that orders Valkey releases. Its integer part is the major version. */
export function valkeyVersionOf(major: number, minor: number): number {
  return major + minor / 1000;
}

export function kindOf({
  listeningPort,
  readsAllDialects,
  isRedis8,
  valkeyVersion,
}: HandshakeCapabilities): ReplicaKind {
  if (readsAllDialects) return 'any';
  if (valkeyVersion !== null) return valkeyVersion >= 9 ? 'valkey9' : 'valkey8';
  if (isRedis8) return 'redis8';
  // A client without a port is a tool that saves the snapshot or shows the stream.
  return listeningPort === 0 ? 'any' : 'classic';
}

export function readerOfKind(kind: LimitedKind): Reader {
  return READERS[kind];
}
