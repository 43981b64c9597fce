/** Decides in which form a replica gets its snapshot, or that it can get none. */
import type { ReplicaSnapshots } from '../../engine/persistence/replica-snapshots.js';
import { UnwritableData, type SnapshotFormat } from '../../engine/persistence/snapshot/rdb-version-choice.js';
import type { BackLengthForm } from '../../data/rdb/listpack-size.js';
import type { History } from '../stream/history.js';
import { needsValkey } from '../stream/replica-incompatible-commands.js';
import { readerOfKind, valkeyVersionOf, type HandshakeCapabilities } from './replica-capabilities.js';
import type { ReplicaSession } from './replica-session.js';

export interface SnapshotPlan extends SnapshotFormat {
  /** The stream that follows is that of translated-replication-stream.ts. */
  readonly isTranslated: boolean;
}

/** @param followed the history of this server's master; null if this server is a master */
export function planSnapshot(
  { kind, options }: ReplicaSession,
  source: ReplicaSnapshots,
  followed: History | null,
): SnapshotPlan | UnwritableData {
  const backLengths = options.isFollower ? source.backLengths() : backLengthsFor(options, source);
  if (kind === 'any') return { version: source.preferredVersion, backLengths, isTranslated: false };
  const reader = readerOfKind(kind);
  const version = source.versionFor(reader);
  if (version instanceof UnwritableData) return version;
  const library = kind.startsWith('valkey') ? undefined : source.functions.find(needsValkey);
  if (library !== undefined) {
    const name = /\bname=(\w+)/.exec(library)?.[1] ?? '';
    return new UnwritableData(
      `the function library "${name}" uses the name "server", which ${reader.name} does not have`,
    );
  }
  // The snapshot file must have the position in the master's stream, so a translated snapshot needs an end mark.
  const isTranslated = options.supportsEof && followed?.stream.barriers.hasStopped(kind) === true;
  return { version, backLengths, isTranslated };
}

/** The form of the listpack back-lengths for a replica. Vedette reads both, and announces itself as Valkey 9.0. */
function backLengthsFor(replica: HandshakeCapabilities, source: ReplicaSnapshots): BackLengthForm {
  if (replica.valkeyVersion !== null)
    return replica.valkeyVersion >= valkeyVersionOf(9, 1) ? 'short' : 'long';
  if (replica.isRedis8) return source.backLengths(true);
  // A client without a port is a tool that saves the snapshot.
  return replica.listeningPort === 0 ? source.backLengths() : 'long';
}

export function isSamePlan(plan: SnapshotPlan, other: SnapshotPlan | UnwritableData): boolean {
  return (
    !(other instanceof UnwritableData) &&
    plan.version === other.version &&
    plan.backLengths === other.backLengths &&
    plan.isTranslated === other.isTranslated
  );
}
