/**
 * Clients that wait for keys: BLPOP and similar commands.
 *
 * A blocked client keeps its command. A write that adds data to a key marks the key as ready. When the execution
 * unit of that write has ended, the commands of the clients that wait for the key are executed again, in the order
 * in which the clients blocked. Each is a unit of its own. A command that still finds no data leaves its client
 * blocked in the same place. There is no polling.
 */
import type { Database } from '../../../data/keyspace/database.js';
import type { Entry } from '../../../data/keyspace/entry.js';
import { Deque } from '../../../data/keyspace/store/deque.js';
import { TypeCode } from '../../../data/keyspace/value.js';
import type { Request } from '../../../base/resp/request.js';
import type { Timer } from '../../../base/platform/platform.js';
import type { Client } from '../clients/client.js';
import type { Command } from '../dispatch/command.js';
import type { Server } from '../server.js';
import { WaitQueues, type Waiter, type WaitQueue } from './wait-queues.js';

type ServerParts = Pick<Server, 'beginTurn' | 'dispatcher' | 'keyLocks' | 'platform' | 'resumeLater'>;

/** True if the command would surely block again on this value of a ready key, so that it need not be executed. */
export type KeepsWaiting = (entry: Entry) => boolean;

/**
 * The state of a wait. A `keys` wait is served by executing the command again, an `other` wait (WAIT, FAILOVER and others) by the component
 * that began it.
 */
export interface BlockedState {
  readonly kind: 'keys' | 'other';
  readonly command: Command | null;
  readonly request: Request;
  readonly keys: readonly string[];
  readonly waiters: readonly Waiter[];
  /** The type of value that can serve the client. A key with a value of another type does not wake it. */
  readonly type: TypeCode | null;
  readonly keepsWaiting: KeepsWaiting | null;
  readonly timer: Timer | null;
  /** Writes the reply after a timeout. Null: CLIENT UNBLOCK cannot end the wait. */
  readonly onTimeout: ((client: Client) => void) | null;
  /** The client's count of errors when the wait began. */
  readonly errorsBefore: number;
  /** Called at the end of the wait, so that its owner removes the client or a timer. */
  readonly onRelease: ((client: Client) => void) | null;
}

export interface BlockOnKeysOptions {
  readonly keys: readonly string[];
  readonly type: TypeCode;
  /** 0: no timeout. */
  readonly timeoutMs: number;
  /** The client is also woken when a key is deleted or changes its type (XREADGROUP). */
  readonly wakeOnDelete?: boolean;
  readonly keepsWaiting?: KeepsWaiting;
  readonly onRelease?: () => void;
  /** The arguments for the next execution, if they differ from the first. */
  readonly request?: Request;
  readonly onTimeout: (client: Client) => void;
}

export class Blocking {
  private readonly queues = new WaitQueues();
  private readonly ready = new Deque<WaitQueue>();
  private serving = false;
  blockedClients = 0;
  /** Set when a command that was executed again stays blocked. */
  staysBlocked = false;

  constructor(private readonly server: ServerParts) {}

  get hasReadyKeys(): boolean {
    return this.ready.length > 0;
  }

  get waitedKeyCount(): number {
    return this.queues.keyCount;
  }

  get waitedForDeletionCount(): number {
    return this.queues.deletionKeyCount;
  }

  /**
   * Whether a command without data may block. Inside EXEC, in a script and in a replication stream it must reply immediately, as after a
   * timeout.
   */
  mayBlock(client: Client): boolean {
    return !client.isTrusted && !this.server.dispatcher.deniesBlocking;
  }

  /** Blocks the client until its command, executed again, finds data. */
  blockOnKeys(client: Client, options: BlockOnKeysOptions): void {
    if (client.blocked !== null) {
      this.staysBlocked = true;
      return;
    }
    client.blocked = {
      kind: 'keys',
      command: client.command,
      request: (client.request = (options.request ?? client.request).keep()),
      keys: options.keys,
      waiters: this.queues.join(client, options.keys, options.wakeOnDelete ?? false),
      type: options.type,
      keepsWaiting: options.keepsWaiting ?? null,
      timer: this.timeout(client, options.timeoutMs),
      onTimeout: options.onTimeout,
      onRelease: options.onRelease ?? null,
      errorsBefore: client.reply.errorCount,
    };
    this.blockedClients++;
  }

  /** Blocks the client until the caller calls {@link release}. */
  block(
    client: Client,
    timeoutMs: number,
    onTimeout: ((client: Client) => void) | null,
    onRelease: (client: Client) => void,
  ): void {
    client.blocked = {
      kind: 'other',
      command: client.command,
      request: (client.request = client.request.keep()),
      keys: [],
      waiters: [],
      type: null,
      keepsWaiting: null,
      timer: this.timeout(client, timeoutMs),
      onTimeout,
      onRelease,
      errorsBefore: client.reply.errorCount,
    };
    this.blockedClients++;
  }

  /** Ends a wait. The caller has written the reply, or none if the client is closing. */
  release(client: Client): void {
    if (client.blocked !== null && !client.closed) {
      this.server.dispatcher.countUnblocked(client, client.blocked);
      // Only a push message could be among the output besides this reply.
      const getsMessages = client.subscriptions !== null || client.tracking !== null || client.isMonitor;
      if (client.blocked.command?.revealsData === false && !getsMessages) {
        client.plainReplyBytes = client.reply.pendingBytes;
      }
    }
    this.forget(client);
  }

  /** Like {@link release}, for a command that was executed again and counted then. */
  forget(client: Client): void {
    const state = client.blocked;
    if (state === null) return;
    client.blocked = null;
    this.blockedClients--;
    state.timer?.cancel();
    for (const waiter of state.waiters) this.queues.leave(waiter);
    state.onRelease?.(client);
    if (client.closed) return;
    client.commandEnded();
    client.scheduleFlush();
    // Commands that the client sent meanwhile run at the end of the turn, not inside the command that woke the client.
    this.server.resumeLater(client);
  }

  /** Ends a wait with an error or like a timeout, for CLIENT UNBLOCK and role changes. */
  unblock(client: Client, errorText: string | null): void {
    const state = client.blocked;
    if (state === null) return;
    if (errorText === null) state.onTimeout?.(client);
    else client.reply.error(errorText);
    this.release(client);
  }

  /** Marks a key as ready, if clients wait for it. */
  keyReady(database: Database, key: string): void {
    const queue = this.queues.find(database, key);
    if (queue !== undefined) this.markReady(queue);
  }

  /** A key was deleted or replaced. Wakes the clients that wait for that, too. */
  keyRemoved(database: Database, key: string): void {
    const queue = this.queues.deletionKeyCount === 0 ? undefined : this.queues.find(database, key);
    if (queue !== undefined && queue.deletionWaiterCount > 0) this.markReady(queue);
  }

  /** After SWAPDB and FLUSHALL any awaited key may exist or be deleted. */
  databaseReplaced(database: Database): void {
    for (const queue of this.queues.allOf(database))
      if (queue.deletionWaiterCount > 0 || database.get(queue.key) !== undefined) this.markReady(queue);
  }

  /** Serves clients of ready keys after an execution unit. This may make further keys ready. */
  serveReadyKeys(): void {
    if (this.serving || this.ready.length === 0 || this.server.dispatcher.isExecuting) return;
    this.serving = true;
    // The time is constant within a unit, but each served client is a unit of its own.
    this.server.beginTurn();
    for (let queue = this.ready.popFront(); queue !== undefined; queue = this.ready.popFront())
      this.serve(queue);
    this.serving = false;
  }

  private markReady(queue: WaitQueue): void {
    if (!queue.isReady) this.ready.pushBack(queue);
    queue.isReady = true;
  }

  private serve(queue: WaitQueue): void {
    const { database, key } = queue;
    const { keyLocks, dispatcher } = this.server;
    queue.isReady = false;
    const entry = database.named(key);
    let type = liveType(entry);
    for (let waiter = queue.first; waiter !== null; waiter = waiter.next) {
      // The first clients may have taken all elements. The others then cost nothing.
      if (type === TypeCode.None && queue.deletionWaiterCount === 0) return;
      const state = waiter.client.blocked;
      if (state === null || state.command === null) continue;
      if (type !== state.type) {
        if (!waiter.wakesOnDelete) continue;
      } else if (state.keepsWaiting?.(entry) === true) continue;
      if (!keyLocks.isIdle && keyLocks.defersServing(state.command, state.request, database, key)) continue;
      dispatcher.executeAgain(waiter.client, state);
      type = liveType(entry.locateText(database.table, key));
    }
  }

  private timeout(client: Client, timeoutMs: number): Timer | null {
    if (timeoutMs <= 0) return null;
    return this.server.platform.timers.after(timeoutMs, () => {
      this.server.beginTurn();
      this.unblock(client, null);
    });
  }
}

/** An expired key counts as missing. It is not deleted, and the access is not counted. */
function liveType(entry: Entry): TypeCode {
  return entry.isExpired ? TypeCode.None : entry.type;
}
