/**
 * Knows which master has the writes that a client has got replies for. Another master, or a restarted one, serves the client only
 * if a session, durable mode or its replication history shows that it has them too. Otherwise the client is disconnected, as a
 * direct one would be, so one connection never sees its own write undone.
 */
import type { Term, WatchedServer } from '../servers/watched-server.js';

interface Master {
  readonly server: WatchedServer;
  readonly term: Term;
}

export class AcknowledgedWrites {
  /** Null without writes. */
  private server: WatchedServer | null = null;
  private term: Term | null = null;
  /** The server's last check before the reply to the last write. */
  private check = 0;
  /** An offset at or beyond that write; null until it is looked up. */
  private offset: number | null = null;

  /** The client has just got the reply to a write. */
  note({ server, term }: Master): void {
    this.server = server;
    this.term = term;
    this.check = server.checkCount;
    this.offset = null;
  }

  /** A master has shown that it has all writes. */
  moveTo(master: Master): void {
    const isNew = master.term !== this.term;
    this.note(master);
    if (isNew) this.offset = master.term.history.offset;
  }

  forget(): void {
    this.server = this.term = null;
  }

  /** Whether this master would have to show that it has the writes. */
  areInDoubtAt(server: WatchedServer, term = server.term): boolean {
    return this.server !== null && term !== this.term && !(this.server.isDurable && server.isDurable);
  }

  /** Called each second, because the history keeps only the latest offsets. */
  tick(): void {
    this.offset ??= this.term?.history.offsetAfter(this.check) ?? null;
  }

  /** The master may be replaced soon, and its next periodic check could include writes from after that. */
  askForOffset(): void {
    if (this.server?.isDurable === false && this.server.checkCount === this.check)
      this.server.recheck(() => undefined);
  }

  /** Calls back, possibly at once, with whether this master is known to have the writes. */
  verifyAt(master: Master, callback: (hasWrites: boolean) => void): void {
    const { server, term } = this;
    if (server === null || term === null || term === master.term) return callback(true);
    const decide = (): void => {
      this.tick();
      const hasWrites =
        !this.areInDoubtAt(master.server, master.term) ||
        (this.offset !== null && term.history.isContinuedBy(master.term.history, this.offset));
      callback(hasWrites);
    };
    this.tick();
    // After a switchover the former master can still tell its offset.
    const mayTell = server.term === term && server.report !== null && !server.isSilent;
    if (this.offset === null && mayTell && this.areInDoubtAt(master.server, master.term))
      server.recheck(decide);
    else decide();
  }

  /** Like {@link moveTo}, for a client that may have no writes. */
  follow(master: Master): void {
    if (this.term !== null && this.term !== master.term) this.moveTo(master);
  }
}
