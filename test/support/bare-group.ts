/**
 * The servers of a durable group as `vedette serve` configures them, without members, sentinels and proxies. This makes a test of the
 * servers' rules much cheaper than one with complete members.
 */
import { expect } from 'vitest';
import { Voters, type Layout } from '../simulation/bursts/voters.js';

const LIMIT_MS = 120_000;
const STEP_MS = 20;
const WRITE_AND_LIST = "redis.call('SET', ARGV[1], 1) return redis.call('KEYS', '*')";

export class BareGroup extends Voters {
  private readonly acknowledged: string[] = [];
  private writeCount = 0;

  /** Returns when the group survives a failure, and has acknowledged a write. `a` is the master. */
  constructor(layout: Partial<Layout> = {}) {
    const usual = { seed: 1, shape: 'three', fsync: 'everysec', slowestSyncMs: 10, barred: null } as const;
    super({ ...usual, ...layout, directives: ['repl-diskless-sync-delay 0', ...(layout.directives ?? [])] });
    this.untilHolds(() => this.stateOf('a')?.status().leadership?.survivesFailure === true);
    this.write();
  }

  /** Waits until a master acknowledges a write, and checks that it has all earlier ones. Returns the time that this took. */
  write(): number {
    const beganMs = this.nowMs;
    expect(this.acceptsWrite(LIMIT_MS), this.describe()).toBe(true);
    return this.nowMs - beganMs;
  }

  /** As {@link write}. Returns false if no master acknowledges it in this time. */
  acceptsWrite(limitMs: number): boolean {
    const key = `key-${++this.writeCount}`;
    const requested = new Set<string>();
    const replies: unknown[][] = [];
    for (const endMs = this.nowMs + limitMs; replies.length === 0; this.advance(STEP_MS)) {
      if (this.nowMs > endMs) return false;
      for (const name of this.masters.filter((each) => !requested.has(each))) {
        requested.add(name);
        this.send(name, ['EVAL', WRITE_AND_LIST, 0, key], (reply) => {
          if (Array.isArray(reply)) replies.push(reply);
          else requested.delete(name);
        });
      }
    }
    this.acknowledged.push(key);
    expect(replies[0]).toEqual(expect.arrayContaining(this.acknowledged));
    return true;
  }

  /** Each letter of `names` is a machine. */
  each(names: string, action: 'kill' | 'stop' | 'reboot' | 'lose power' | 'freeze' | 'start'): void {
    const processes = [...names].map((name) => this.processOf(name));
    if (action === 'stop' || action === 'reboot') {
      for (const process of processes) process.signal('SIGTERM');
      this.untilHolds(() => processes.every(({ isAlive }) => !isAlive), LIMIT_MS);
    }
    for (const [index, process] of processes.entries()) {
      if (action === 'kill') process.kill();
      else if (action === 'freeze') process.pause();
      else if (action === 'start') this.start(names[index]);
      else if (action !== 'stop') process.host.powerLoss({ torn: false });
    }
  }

  cut(left: string, right: string): () => void {
    return this.virtualWorld.network.partition([...left], [...right]);
  }
}
