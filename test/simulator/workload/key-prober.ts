/**
 * The loop of a client that has keys of its own in every slot, and sets, deletes and reads them one at a time. So it knows what
 * each read must return, which the checker `moved-keys` compares. Other clients never delete a key that they read.
 */
import type { Timer } from '../../../src/base/platform/platform.js';
import { outcomeOf } from './reader-and-writer.js';
import { requestOnce, type ClientLoop, type Destination, type WriterContext } from './writer.js';

export const PROBER = 'prober';

const KEYS_OF_A_TAG = 8;
const DELETE_SHARE = 0.4;
const THINK_MS = 3;
/** A command costs the members of `vedette serve` more. */
const SERVED_THINK_MS = 30;
const CALM_THINK_MS = 50;

/** A key and the values that a read may return. Null stands for a missing key. */
export interface ProbedKey {
  readonly name: string;
  /** The result of the last acknowledged write. */
  acknowledged: string | null;
  /** The results of writes without a reply, which may take effect at any time. */
  readonly unknown: Set<string | null>;
}

export class KeyProber implements ClientLoop {
  acknowledgedCount = 0;
  private number = 0;
  private timer: Timer | null = null;
  private isStopped = false;

  constructor(private readonly context: WriterContext) {}

  start(): void {
    const { process, scene } = this.context;
    if (this.isStopped) return;
    const thinkMs = scene.plan.kind === 'serve' ? SERVED_THINK_MS : THINK_MS;
    this.timer = process.timers.after(scene.isHealed ? CALM_THINK_MS : thinkMs, () => this.act());
  }

  stop(): void {
    this.isStopped = true;
    this.timer?.cancel();
  }

  /** A write follows only an answered read, so that few writes end without a reply. */
  private act(): void {
    const { scene, drawTag, destinationOf, request = requestOnce } = this.context;
    const tag = drawTag?.() ?? '';
    const destination = destinationOf(tag);
    if (destination === null) return this.start();
    const key = this.drawKey(tag);
    request(destination, ['GET', key.name], (error, reply, receiver) => {
      if (outcomeOf(error, reply) !== 'done') return this.start();
      scene.emit('key-probed', key, reply === null ? null : String(reply), receiver.server);
      this.write(destination, key);
    });
  }

  private write(destination: Destination, key: ProbedKey): void {
    const { process, request = requestOnce } = this.context;
    if (this.isStopped) return;
    const value = process.random.fraction() < DELETE_SHARE ? null : String(++this.number);
    request(destination, value === null ? ['DEL', key.name] : ['SET', key.name, value], (error, reply) => {
      const outcome = outcomeOf(error, reply);
      if (outcome === 'unknown') key.unknown.add(value);
      if (outcome === 'done') {
        key.acknowledged = value;
        this.acknowledgedCount++;
      }
      this.start();
    });
  }

  private drawKey(tag: string): ProbedKey {
    const { process, scene } = this.context;
    const name = `${tag}probe-${process.random.integer(KEYS_OF_A_TAG)}`;
    const key = scene.probedKeys.get(name) ?? { name, acknowledged: null, unknown: new Set() };
    scene.probedKeys.set(name, key);
    return key;
  }
}
