/**
 * Holds on keys that MIGRATE is moving to another server. A held key can be read, but writers wait until the move
 * has succeeded or failed. Their commands then pass all checks again, in the order of arrival for each key, so that
 * in cluster mode they are redirected to the key's new node.
 *
 * This is how MIGRATE serves other clients meanwhile, where Redis stops the whole server. A hold does not prevent
 * expiry, eviction, or changes by a replication stream. It only records them.
 */
import type { Database } from '../../../data/keyspace/database.js';
import { BytesMap } from '../../../base/resp/bytes-map.js';
import type { Request } from '../../../base/resp/request.js';
import type { Client } from '../clients/client.js';
import type { Command } from '../dispatch/command.js';
import type { Server } from '../server.js';

/** Commands that may change any key. Scripts without declared keys may do so as well. */
const CHANGES_EVERYTHING = new Set(['flushall', 'flushdb', 'swapdb', 'flushslot', 'trimslots']);
const SCRIPTS = new Set(['eval', 'evalsha', 'fcall']);

export class KeyHold {
  /** Whether the key was changed or has expired since the hold began. */
  isChanged = false;
  /** Waiting clients. Created on demand, because they are rare. */
  waiting: Client[] | null = null;
  onReleased: (() => void)[] | null = null;

  constructor(
    readonly database: Database,
    readonly key: string,
  ) {}
}

export class MigratingKeyLocks {
  /** Holds by key name, without the database, because COPY and MOVE write to other databases than their client's. */
  private readonly held = new BytesMap<KeyHold>();
  /** Clients whose commands wait until all holds have ended. New holds are deferred until these commands have run. */
  private readonly waitingForAll: Client[] = [];
  private isResumingWaiters = false;
  private readonly deferredHolds: (() => void)[] = [];
  /** Ready keys whose blocked clients were not served, because their commands write to a held key. */
  private unserved: { readonly database: Database; readonly key: string }[] = [];
  private readonly postponed = new Set<Client>();

  constructor(private readonly server: Pick<Server, 'blocking' | 'keyspace' | 'platform' | 'resumeLater'>) {}

  get isIdle(): boolean {
    return this.held.size === 0;
  }

  has(key: string): boolean {
    return this.held.has(key);
  }

  get waitingCount(): number {
    return this.postponed.size;
  }

  /**
   * Holds a key.
   * @param retry called later if the key cannot be held now, because another move holds it or a client waits for
   * all holds to end
   * @returns null if the key cannot be held now
   */
  hold(database: Database, key: string, retry: () => void): KeyHold | null {
    if (this.waitingForAll.length > 0 || this.isResumingWaiters) {
      this.deferredHolds.push(retry);
      return null;
    }
    const other = this.held.get(key);
    if (other !== undefined) {
      (other.onReleased ??= []).push(retry);
      return null;
    }
    const hold = new KeyHold(database, key);
    this.held.set(key, hold);
    this.server.keyspace.observed.add(key);
    return hold;
  }

  /** The waiting clients continue at the end of the turn, never inside the execution unit that ends the hold. */
  release(hold: KeyHold): void {
    if (this.held.get(hold.key) !== hold) return;
    this.held.delete(hold.key);
    this.server.keyspace.observed.remove(hold.key);
    if (hold.waiting !== null) for (const client of hold.waiting) this.resume(client);
    if (hold.onReleased !== null) for (const retry of hold.onReleased) retry();
    if (this.unserved.length > 0) this.serveAgain();
    if (this.isIdle && this.waitingForAll.length > 0) this.resumeWaitersForAll();
  }

  /** If the command has to wait, it is postponed and the client reads no further input. */
  postpones(client: Client, command: Command, request: Request): boolean {
    if (client.isTrusted || client.kind === 'replica') return false;
    if (command.name === 'exec') {
      const { transaction } = client;
      return (
        transaction?.commands.some((queued, i) =>
          this.postponesFor(client, queued, transaction.requestAt(i), request),
        ) === true
      );
    }
    // In a transaction the command is only queued, and EXEC waits.
    return client.transaction === null && this.postponesFor(client, command, request, request);
  }

  /** Whether a blocked client's command must not be executed yet. It is tried again after the end of the hold. */
  defersServing(command: Command, request: Request, database: Database, readyKey: string): boolean {
    if (this.firstHeld(command, request) === null) return false;
    this.unserved.push({ database, key: readyKey });
    return true;
  }

  recordChange(database: Database, key: string): void {
    const hold = this.held.get(key);
    if (hold !== undefined && hold.database === database) hold.isChanged = true;
  }

  forget(client: Client): void {
    this.postponed.delete(client);
    const position = this.waitingForAll.indexOf(client);
    if (position === -1) return;
    this.waitingForAll.splice(position, 1);
    if (this.waitingForAll.length === 0) this.allowNewHolds();
  }

  private postponesFor(client: Client, command: Command, written: Request, request: Request): boolean {
    if (!command.isWrite && !command.mayReplicate) return false;
    if (mayChangeAnyKey(command, written)) {
      this.waitingForAll.push(client);
    } else {
      const hold = this.firstHeld(command, written);
      if (hold === null) return false;
      (hold.waiting ??= []).push(client);
    }
    client.postponed = request.keep();
    this.postponed.add(client);
    return true;
  }

  private firstHeld(command: Command, request: Request): KeyHold | null {
    const keys = command.keys.find(request);
    for (let i = 0; i < keys.count; i++) {
      const hold = this.held.get(request.text(keys.positions[i]));
      if (hold !== undefined) return hold;
    }
    return null;
  }

  private resume(client: Client): void {
    if (this.postponed.delete(client)) this.server.resumeLater(client);
  }

  private resumeWaitersForAll(): void {
    this.isResumingWaiters = true;
    for (const client of this.waitingForAll.splice(0)) this.resume(client);
    this.allowNewHolds();
  }

  /** Allows new holds after the end of this turn, when the clients that waited for all holds have been served. */
  private allowNewHolds(): void {
    this.server.platform.timers.endOfTurn(() => {
      this.isResumingWaiters = false;
      for (const retry of this.deferredHolds.splice(0)) retry();
    });
  }

  private serveAgain(): void {
    const { unserved } = this;
    this.unserved = [];
    for (const { database, key } of unserved) this.server.blocking.keyReady(database, key);
  }
}

function mayChangeAnyKey(command: Command, request: Request): boolean {
  if (CHANGES_EVERYTHING.has(command.name)) return true;
  return SCRIPTS.has(command.name) && command.keys.find(request).count === 0;
}
