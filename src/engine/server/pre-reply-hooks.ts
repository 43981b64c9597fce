/**
 * Tasks that the server runs before it writes replies, in the order of their ranks.
 *
 * Durable acknowledgement depends on this order. A reply may reach a client only after the write that it acknowledges has been handed to
 * the AOF and to the replicas' sockets. So a task names its rank, and the order in which the components of a server are created does not
 * matter.
 */

/** One rank for each participant, first to last. */
export enum BeforeRepliesRank {
  /** Adds the state of the retained pub/sub messages to the replication stream. */
  KeptMessages = 5,
  /** Writes the commands of this turn to the AOF, and with `appendfsync always` holds the replies. */
  AppendOnlyLog = 10,
  /** Records how long large data have kept this server from reading, before it judges the silence of its peers. */
  BulkWork = 15,
  /** Writes the replication stream to the replicas' sockets. */
  ReplicationStream = 20,
  /** A master of a durable group writes the replies that enough replicas have confirmed, and holds the others. */
  Acknowledgement = 22,
  /** Serves clients, failovers and shutdowns that wait for replicas. These may end this server or its role. */
  ReplicationProgress = 24,
  /** A cluster master that was stopped for too long holds its replies, because a replica may have replaced it. */
  Standstill = 30,
  /** A manual failover of a cluster node checks whether the replica has the master's offset. */
  ManualFailover = 40,
  /** Redirects clients that are blocked on keys, or subscribed to channels, of slots that this node has lost. */
  SlotRedirection = 50,
  /** The simulator observes the state at the end of a turn. It changes nothing. */
  Observation = 60,
}

interface RankedTask {
  readonly rank: BeforeRepliesRank;
  readonly run: () => void;
}

export class PreReplyHooks {
  private ranked: readonly RankedTask[] = [];
  /** The tasks alone, so that a turn costs no more than the calls. */
  private tasks: readonly (() => void)[] = [];

  /** @throws when the rank is taken: the order of two tasks of one rank would be undefined */
  add(rank: BeforeRepliesRank, run: () => void): void {
    if (this.ranked.some((other) => other.rank === rank)) {
      throw new Error(`two tasks before replies have the rank ${BeforeRepliesRank[rank]}`);
    }
    this.ranked = [...this.ranked, { rank, run }].sort((a, b) => a.rank - b.rank);
    this.tasks = this.ranked.map((task) => task.run);
  }

  run(): void {
    for (const task of this.tasks) task();
  }
}
