/** The clients that wait for each key, in the order in which they blocked. Joining and leaving take constant time. */
import type { Database } from '../../../data/keyspace/database.js';
import { BytesMap } from '../../../base/resp/bytes-map.js';
import type { Client } from '../clients/client.js';

/** A client in the queue of one key. After it has left, `next` still leads to the rest of the queue. */
export interface Waiter {
  readonly client: Client;
  readonly queue: WaitQueue;
  readonly wakesOnDelete: boolean;
  previous: Waiter | null;
  next: Waiter | null;
}

export class WaitQueue {
  first: Waiter | null = null;
  last: Waiter | null = null;
  /** The number of clients that also wait for the deletion of the key. */
  deletionWaiterCount = 0;
  /** Whether the queue is among those that will be served. */
  isReady = false;

  constructor(
    readonly database: Database,
    readonly key: string,
  ) {}
}

export class WaitQueues {
  /** The number of keys with a queue, and of those with a client that waits for the deletion. */
  keyCount = 0;
  deletionKeyCount = 0;
  private readonly byDatabase = new Map<Database, BytesMap<WaitQueue>>();

  find(database: Database, key: string): WaitQueue | undefined {
    return this.byDatabase.get(database)?.get(key);
  }

  allOf(database: Database): Iterable<WaitQueue> {
    return this.byDatabase.get(database)?.values() ?? [];
  }

  /** Appends the client to the queues of some keys of its database, once to each. */
  join(client: Client, keys: readonly string[], wakesOnDelete: boolean): Waiter[] {
    const waiters: Waiter[] = [];
    for (const key of keys) {
      const queue = this.find(client.database, key) ?? this.create(client.database, key);
      const previous = queue.last;
      if (previous?.client === client) continue;
      const waiter: Waiter = { client, queue, wakesOnDelete, previous, next: null };
      if (previous === null) queue.first = waiter;
      else previous.next = waiter;
      queue.last = waiter;
      if (wakesOnDelete && queue.deletionWaiterCount++ === 0) this.deletionKeyCount++;
      waiters.push(waiter);
    }
    return waiters;
  }

  leave({ queue, previous, next, wakesOnDelete }: Waiter): void {
    if (previous === null) queue.first = next;
    else previous.next = next;
    if (next === null) queue.last = previous;
    else next.previous = previous;
    if (wakesOnDelete && --queue.deletionWaiterCount === 0) this.deletionKeyCount--;
    if (queue.first !== null) return;
    this.byDatabase.get(queue.database)?.delete(queue.key);
    queue.database.keyspace.observed.remove(queue.key);
    this.keyCount--;
  }

  private create(database: Database, key: string): WaitQueue {
    const queue = new WaitQueue(database, key);
    const queues = this.byDatabase.get(database) ?? new BytesMap();
    this.byDatabase.set(database, queues.set(key, queue));
    database.keyspace.observed.add(key);
    this.keyCount++;
    return queue;
  }
}
