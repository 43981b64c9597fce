/**
 * Tracks which master has the writes that were acknowledged to a client. Another master, or a restarted one, serves the client only if a
 * session, durable mode or its replication history proves that it has them too. Otherwise the client is disconnected, as a direct one would
 * be, so one connection never sees its own write undone.
 */
import type { ServerIncarnation, MonitoredServer } from '../servers/monitored-server.js';

interface Master {
  readonly server: MonitoredServer;
  readonly incarnation: ServerIncarnation;
}

export class AcknowledgedWrites {
  /** The server that has the client's writes; null without writes. */
  private server: MonitoredServer | null = null;
  private incarnation: ServerIncarnation | null = null;
  /** The number of the server's last periodic check before the reply to the last write. */
  private check = 0;
  /** A replication offset at or beyond the last write; null until it is looked up. */
  private offset: number | null = null;

  /** Records that the client has just received the reply to a write. */
  record({ server, incarnation }: Master): void {
    this.server = server;
    this.incarnation = incarnation;
    this.check = server.checkCount;
    this.offset = null;
  }

  /** The master has proved that it has all writes of the client. */
  moveTo(master: Master): void {
    const isNew = master.incarnation !== this.incarnation;
    this.record(master);
    if (isNew) this.offset = master.incarnation.history.offset;
  }

  forget(): void {
    this.server = this.incarnation = null;
  }

  /** Whether this master still has to prove that it has the client's writes. */
  areInDoubtAt(server: MonitoredServer, incarnation = server.incarnation): boolean {
    return (
      this.server !== null && incarnation !== this.incarnation && !(this.server.isDurable && server.isDurable)
    );
  }

  /** Looks up the offset of the last write. Called each second, because the history keeps only the latest offsets. */
  tick(): void {
    this.offset ??= this.incarnation?.history.offsetAfter(this.check) ?? null;
  }

  /** Requests the master's offset now, because it may be replaced soon, and its next periodic check could include later writes. */
  requestOffset(): void {
    if (this.server?.isDurable === false && this.server.checkCount === this.check)
      this.server.recheck(() => undefined);
  }

  /** Calls back, possibly immediately, with whether this master is known to have the client's writes. */
  verifyAt(master: Master, callback: (hasWrites: boolean) => void): void {
    const { server, incarnation } = this;
    if (server === null || incarnation === null || incarnation === master.incarnation) return callback(true);
    // The other side of a migration has exactly the writes of the master that was copied.
    if (server.context !== master.server.context) {
      const { copiedMaster } = server.context;
      if (copiedMaster === null) return callback(false);
      return this.verifyAt({ server: copiedMaster, incarnation: copiedMaster.incarnation }, callback);
    }
    const decide = (): void => {
      this.tick();
      const hasWrites =
        !this.areInDoubtAt(master.server, master.incarnation) ||
        (this.offset !== null && incarnation.history.isContinuedBy(master.incarnation.history, this.offset));
      callback(hasWrites);
    };
    this.tick();
    // After a switchover the former master can still report its offset.
    const mayReport = server.incarnation === incarnation && server.report !== null && !server.isSilent;
    if (this.offset === null && mayReport && this.areInDoubtAt(master.server, master.incarnation))
      server.recheck(decide);
    else decide();
  }

  /** Like {@link moveTo}, for a client that may have no writes. */
  follow(master: Master): void {
    if (this.incarnation !== null && this.incarnation !== master.incarnation) this.moveTo(master);
  }
}
