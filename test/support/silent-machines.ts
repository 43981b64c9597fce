/** Members without `--down-after` in virtual time, and clients that measure their pauses. */
import { ClientConnection } from '../../src/client/connection.js';
import { DEFAULT_DOWN_AFTER_MS } from '../../src/member/timeouts.js';
import { PASSWORD, type ServedWorld } from '../simulator/serve/served-world.js';

export const DEFAULT_TIMES = { downAfterMs: DEFAULT_DOWN_AFTER_MS, watchesMachines: true };

/** Increments a key of the first shard on one connection, and stops at any reply but the next number. */
export class Counter {
  problem: unknown = null;
  private count = 0;
  private maxPauseMs = 0;
  private requestedAtMs = 0;

  constructor(
    private readonly world: ServedWorld,
    host: string,
    port = 6379,
    thinkMs = 20,
  ) {
    const process = world.virtualWorld.createProcess(`counter-at-${host}`);
    const address = { host: world.virtualWorld.host(host).address, port };
    const connection = new ClientConnection(process, { address, password: PASSWORD });
    const increment = (): void => {
      this.requestedAtMs = world.nowMs;
      connection.ask(['INCR', `{b}${host}`], (error, reply) => {
        this.maxPauseMs = this.maxLatencyMs;
        if (reply === ++this.count) process.timers.after(thinkMs, increment);
        else this.problem = error ?? reply;
      });
    };
    increment();
  }

  get maxLatencyMs(): number {
    return Math.max(this.maxPauseMs, this.world.nowMs - this.requestedAtMs);
  }
}

export function termAt(world: ServedWorld, host: string): number {
  return world.serverOf(host)!.replication.group.status().promised.number;
}
