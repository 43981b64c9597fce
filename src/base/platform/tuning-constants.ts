/**
 * Tuning constants: the sizes of buffers, credits and batches at which the code takes another path. Real processes always use these
 * defaults. The simulator shrinks a random subset for each seed, so that small values reach those paths
 * (test/simulator/plan/families/knobs.ts).
 */
import { MIB } from './units.js';

const KIB = 1024;

const DEFAULTS = {
  /** Commands, values and replies from this size on lie in shared buffers (base/resp/shared-buffer.ts). */
  sharedBufferBytes: 64 * KIB,

  // The proxy.

  /** The defaults of the settings `maxClientBytes` and `maxTotalBytes`. */
  proxyClientBytes: 32 * MIB,
  proxyTotalBytes: 512 * MIB,
  /** A client may always buffer this much, whatever `maxClientBytes` and `maxTotalBytes` are. It is the size of one read. */
  proxyGuaranteedBytes: 64 * KIB,
  /** The byte positions of a command queue wrap to 0 after this position. */
  proxyLastQueuePosition: 2 ** 29,
  /** Above this, the proxy confirms replies to the master without waiting for the next command or tick. */
  proxyUnconfirmedBytes: 32 * KIB,
  /** A batch of this size is written to a shared link without waiting for more commands. */
  proxyBatchBytes: 16 * KIB,
  /** The subrequests that one client may have in flight in a cluster. */
  proxyClusterWindow: 4096,
  /** The replies to a pipeline are collected from the shards up to this size. */
  proxyGatheredBytes: 16 * KIB,

  // Shared links.

  /** The initial credit of a virtual connection in each direction. Part of the protocol: both ends need the same value. */
  linkFirstWindowBytes: 128 * KIB,
  /** The total growth of a link's windows. It limits the input that paused connections can collect. */
  linkWindowGrowthBytes: 32 * MIB,
  /** A large value is cut into frames of this size, so that other connections get their turn. The protocol allows no more. */
  linkFrameBytes: 64 * KIB,
  /** Output up to these sizes uses the first and the second subflow, and so overtakes longer output of other connections. */
  linkShortDataBytes: 4 * KIB,
  linkMediumDataBytes: 32 * KIB,
  /** A link opens its additional subflows when it carries this much long data in a second. Less than that delays no other connection. */
  linkBusyBytes: 64 * KIB,
  /**
   * The connection numbers that a new link treats as already used. The simulator raises it to test exhaustion
   * (test/simulator/plan/families/old-age.ts).
   */
  linkUsedNumbers: 0,

  // Sessions and retained messages.

  /** The maximum number of commands that share one unit of the replication stream, and one session mark. */
  sessionUnitCommands: 256,
  /** A unit of this size accepts no further client, because a replica has to copy a transaction that does not arrive in one read. */
  sessionOpenUnitBytes: 12 * KIB,
  /** The maximum size of the mark that the sessions of a unit share. A session that does not fit gets its own mark. */
  sessionSharedMarkBytes: 32 * KIB,
  /**
   * Replicas keep this much of a session's replies until its next mark. For larger replies they are notified when the proxy has confirmed
   * them.
   */
  sessionLargeMarkBytes: KIB,
  /** A session mark contains a copy of a reply below this size. For a longer reply it may name a read command instead. */
  sessionReferencedBytes: 256,
  /** Subscribers get their position in the message backlog again when it has grown by this much. */
  messagePositionIntervalBytes: 64 * KIB,

  // The clients of a server.

  /** Output beyond this is written before the rest of a pipeline is executed. */
  clientEarlyFlushBytes: 64 * KIB,
  /** The server stops reading from a waiting client above this amount of unexecuted input. */
  clientReadAheadBytes: MIB,
  /** The read-ahead limit for a client in the run queue. It is lower, because thousands of clients may be queued at the same time. */
  clientQueuedReadAheadBytes: 16 * KIB,

  // The journal of the AOF.

  /** A longer write is not copied into the journal, because writing it twice would take longer than the fsync of an append. */
  journalWriteBytes: 128 * KIB,
  /** The AOF is synced when a segment has this much. The segment may grow to twice that meanwhile. */
  journalCheckpointBytes: 4 * MIB,

  // Replication.

  /** A durable group's master runs no data command while its write quorum has more than this left to apply. */
  streamWindowBytes: 16 * MIB,
  /** The maximum batch of the replication stream. A larger batch would be no more efficient. */
  streamBatchBytes: 32 * KIB,
  /** The largest write of the stream to a socket. */
  streamPieceBytes: 64 * KIB,
  /** During a snapshot, the replication stream is held back until this much has accumulated, because the replica cannot apply it yet. */
  streamInterleavedBytes: 4 * KIB,
  /** The largest write of a snapshot to a socket. */
  snapshotPieceBytes: 256 * KIB,
  /** A snapshot pauses while every replica has more than this left to receive. */
  snapshotQueuedBytes: 4 * MIB,
  /** A snapshot also pauses while any replica has more than this left to receive, or the master would buffer the whole snapshot. */
  snapshotLaggingBytes: 16 * MIB,
  /** A replica stops reading a snapshot while more than this waits for its disk, and resumes at half. */
  snapshotUnwrittenBytes: 8 * MIB,
  /** A replica applies one block of its spooled stream in a turn of the event loop. */
  spoolBlockBytes: 256 * KIB,
  /** The spool moves from memory to files beyond this size. */
  spoolMemoryBytes: 4 * MIB,
  /** A spool file is removed when it has been applied, so the space on disk follows the lag. */
  spoolFileBytes: 32 * MIB,
  /** While the replica catches up, the spool may double and grow by this. A replica that needs more is slower than its master. */
  spoolGrowthBytes: 64 * MIB,
  /** The AOF gets a mark of the stream's position after this much of the stream, also while nothing is written. */
  diskBacklogMarkBytes: 256 * KIB,
  /** A reader of the disk backlog skips at most this much before the first byte that it sends. */
  diskBacklogSpanBytes: 4 * MIB,

  // MIGRATE and slot migration.

  /** The limits of one slice; between two slices the server serves its clients. */
  migrationSliceBytes: 64 * KIB,
  migrationSliceKeys: 256,
  /** The unacknowledged bytes of MIGRATE. More would only make writers of the held keys wait longer. */
  migrationWindowBytes: MIB,
};

export type Knobs = Readonly<typeof DEFAULTS>;

export const DEFAULT_KNOBS: Knobs = Object.freeze(DEFAULTS);

export function knobsOf(platform: { readonly knobs?: Knobs }): Knobs {
  return platform.knobs ?? DEFAULT_KNOBS;
}
