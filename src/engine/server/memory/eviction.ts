/**
 * Evicts keys by `maxmemory-policy` while memory is short. As in Redis, a pool keeps the best candidates among
 * randomly sampled keys from one eviction to the next, which approximates the best keys of the whole dataset.
 *
 * The work of one call is limited by a number of keys instead of a duration, because in the simulator the time is
 * constant within a step.
 */
import type { Database } from '../../../data/keyspace/database.js';
import type { Entry } from '../../../data/keyspace/entry.js';
import type { Server } from '../server.js';
import { keyEvent } from '../../../data/keyspace/key-events.js';

type ServerParts = Pick<
  Server,
  | 'config'
  | 'keyspace'
  | 'latencyMonitor'
  | 'nowMs'
  | 'platform'
  | 'propagation'
  | 'scheduleTurnEnd'
  | 'statistics'
>;

const EVICTED = keyEvent('Evicted', 'evicted');

const POOL_SIZE = 16;
const ACCESS_MARK_MASK = 0xff_ffff;
/** Maximum number of keys that one command evicts, for each point of `maxmemory-eviction-tenacity`. */
const KEYS_PER_TENACITY = 16;
const UNLIMITED_TENACITY = 100;

interface Candidate {
  readonly database: Database;
  readonly key: string;
  /** The candidate with the greatest score is evicted first. */
  readonly score: number;
}

/**
 * `done`: memory is within the limit. `more`: further calls can evict more keys. `stuck`: there is no key to evict.
 */
export type EvictionResult = 'done' | 'more' | 'stuck';

export class Eviction {
  /** Sorted by score. The best candidate is the last. */
  private pool: Candidate[] = [];
  private nextDatabase = 0;

  constructor(private readonly server: ServerParts) {}

  makeRoom(isEnough: () => boolean): EvictionResult {
    const { server } = this;
    const { values } = server.config;
    if (values['maxmemory-policy'] === 'noeviction') return 'stuck';
    const tenacity = values['maxmemory-eviction-tenacity'];
    let left = tenacity >= UNLIMITED_TENACITY ? Infinity : (tenacity + 1) * KEYS_PER_TENACITY;
    let result: EvictionResult = 'done';
    const beganMs = server.platform.clock.monotonicMs();
    while (!isEnough()) {
      if (left-- === 0) {
        result = 'more';
        break;
      }
      const victim = this.victim();
      if (victim === null) {
        result = 'stuck';
        break;
      }
      this.evict(victim.database, victim.entry);
    }
    server.propagation.endUnit(true);
    server.latencyMonitor.record(
      'eviction-cycle',
      server.platform.clock.monotonicMs() - beganMs,
      server.nowMs,
    );
    return result;
  }

  private evict(database: Database, entry: Entry): void {
    const { server } = this;
    const { key } = entry;
    entry.remove();
    server.statistics.evictedKeys++;
    const word = server.config.values['lazyfree-lazy-eviction'] ? 'UNLINK' : 'DEL';
    server.propagation.add(database.index, [word, key]);
    entry.changed(EVICTED, 0);
    server.scheduleTurnEnd();
  }

  private victim(): { database: Database; entry: Entry } | null {
    const policy = this.server.config.values['maxmemory-policy'];
    return policy.endsWith('-random') ? this.randomVictim(policy) : this.bestVictim(policy);
  }

  private randomVictim(policy: string): { database: Database; entry: Entry } | null {
    const { databases } = this.server.keyspace;
    for (let i = 0; i < databases.length; i++) {
      const database = databases[this.nextDatabase];
      this.nextDatabase = (this.nextDatabase + 1) % databases.length;
      const entry = this.randomEntry(database, policy);
      if (entry !== undefined) return { database, entry };
    }
    return null;
  }

  private bestVictim(policy: string): { database: Database; entry: Entry } | null {
    const isVolatile = policy.startsWith('volatile-');
    for (;;) {
      if (!this.fillPool(policy)) return null;
      for (let best = this.pool.pop(); best !== undefined; best = this.pool.pop()) {
        const { database, key } = best;
        const entry = database.get(key);
        // The key may have been deleted or made persistent since it was sampled.
        if (entry !== undefined && (!isVolatile || entry.expiresAtMs !== null)) return { database, entry };
      }
    }
  }

  /** Samples keys of each database for the pool. False if there are none. */
  private fillPool(policy: string): boolean {
    const samples = this.server.config.values['maxmemory-samples'];
    const isVolatile = policy.startsWith('volatile-');
    let found = false;
    for (const database of this.server.keyspace.databases) {
      const available = isVolatile ? database.expiringSize : database.table.size;
      for (let i = Math.min(samples, available); i > 0; i--) {
        const entry = this.randomEntry(database, policy);
        if (entry === undefined) continue;
        found = true;
        this.offer({ database, key: entry.key, score: this.scoreOf(entry, policy) });
      }
    }
    return found;
  }

  private offer(candidate: Candidate): void {
    const { pool } = this;
    if (pool.some(({ database, key }) => key === candidate.key && database === candidate.database)) return;
    const at = pool.findIndex(({ score }) => score >= candidate.score);
    if (at === 0 && pool.length === POOL_SIZE) return;
    pool.splice(at === -1 ? pool.length : at, 0, candidate);
    if (pool.length > POOL_SIZE) pool.shift();
  }

  private scoreOf(entry: Entry, policy: string): number {
    if (policy === 'volatile-ttl') return -(entry.expiresAtMs ?? Infinity);
    const { frequency, accessMark } = this.server.keyspace;
    if (frequency !== null) return -frequency.countOf(entry.access);
    return (accessMark - entry.access) & ACCESS_MARK_MASK;
  }

  private randomEntry(database: Database, policy: string): Entry | undefined {
    return database.random(this.server.platform.random, policy.startsWith('volatile-'));
  }
}
