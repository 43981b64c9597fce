/** A client that writes all the time while a test follows a procedure of the manual, and remembers what was acknowledged. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Cluster, Redis } from 'ioredis';

/** In a cluster of three masters, each one has some of these keys. */
const KEYS = ['a', 'b', 'c', 'd'];
const PAUSE_MS = 5;

/** The pause between two writes of a client. Without it the writers take the processor time that the test waits for. */
export function pauseWriter(): Promise<void> {
  return sleep(PAUSE_MS);
}

export class SteadyWriter {
  /** The errors of commands. */
  readonly errors: string[] = [];
  private readonly acknowledged = new Map(KEYS.map((key) => [key, [] as string[]]));
  private readonly loops: Promise<void>[];
  private isOver = false;

  /** The writer disconnects the client at its end. */
  constructor(private readonly client: Redis | Cluster) {
    // A lost connection shows in the errors of commands.
    client.on('error', () => undefined);
    this.loops = KEYS.map((key) => this.write(key));
  }

  /** Resolves when every key has had a write that began after this call. */
  async progress(): Promise<void> {
    const lists = [...this.acknowledged.values()];
    const before = lists.map(({ length }) => length);
    while (!this.isOver && lists.some(({ length }, index) => length < before[index]! + 2))
      await sleep(PAUSE_MS);
  }

  /** Ends the writes after some more. Resolves to the acknowledged ones that the server does not have. */
  async lostWrites(): Promise<string[]> {
    await this.progress();
    this.isOver = true;
    await Promise.all(this.loops);
    const lost: string[] = [];
    for (const [key, values] of this.acknowledged) {
      const present = new Set(await this.client.smembers(key));
      lost.push(...values.filter((value) => !present.has(value)));
    }
    return lost;
  }

  close(): void {
    this.isOver = true;
    this.client.disconnect();
  }

  private async write(key: string): Promise<void> {
    for (let count = 0; !this.isOver; count++) {
      const value = `${key}${count}`;
      try {
        await this.client.sadd(key, value);
        this.acknowledged.get(key)!.push(value);
      } catch (error) {
        this.errors.push(String(error));
      }
      await pauseWriter();
    }
  }
}
