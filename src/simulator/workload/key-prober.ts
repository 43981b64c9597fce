/**
 * The loop of a client that has keys of its own in every slot, and sets, deletes and reads them one at a time. So it knows what
 * each read must return, which the checker `moved-keys` compares. Other clients never delete a key that they read.
 */
import { ReplyError } from '../../client/reply.js';
import type { Timer } from '../../platform/platform.js';
import { outcomeOf } from './reader-and-writer.js';
import { askOnce, type ClientLoop, type WriterParts } from './writer.js';

export const PROBER = 'prober';

const KEYS_OF_A_TAG = 4;
const READ_SHARE = 0.5;
const DELETE_SHARE = 0.4;
const THINK_MS = 3;
const CALM_THINK_MS = 50;

/** A key and the values that a read may return. Null stands for a missing key. */
export interface ProbedKey {
  readonly name: string;
  /** The result of the last acknowledged write. */
  acknowledged: string | null;
  /** The result of a write without a reply, which may take effect at any time. The key gets no further write then. */
  unknown?: string | null;
}

export class KeyProber implements ClientLoop {
  acknowledgedCount = 0;
  private readonly keys = new Map<string, ProbedKey[]>();
  private number = 0;
  private timer: Timer | null = null;
  private isStopped = false;

  constructor(private readonly parts: WriterParts) {}

  start(): void {
    const { process, scene } = this.parts;
    if (this.isStopped) return;
    this.timer = process.timers.after(scene.isHealed ? CALM_THINK_MS : THINK_MS, () => this.act());
  }

  stop(): void {
    this.isStopped = true;
    this.timer?.cancel();
  }

  private act(): void {
    const { process, scene, drawTag, destinationOf, ask = askOnce } = this.parts;
    const { random } = process;
    const tag = drawTag?.() ?? '';
    const destination = destinationOf(tag);
    if (destination === null) return this.start();
    const key = this.drawKey(tag);
    const isRead = key.unknown !== undefined || random.fraction() < READ_SHARE;
    const value = isRead || random.fraction() < DELETE_SHARE ? null : String(++this.number);
    const write = value === null ? ['DEL', key.name] : ['SET', key.name, value];
    ask(destination, isRead ? ['GET', key.name] : write, (error, reply, taker) => {
      const outcome = outcomeOf(error, reply);
      if (outcome === 'done') this.acknowledgedCount++;
      if (isRead && outcome === 'done' && !(reply instanceof ReplyError))
        scene.emit('key-probed', key, reply === null ? null : String(reply), taker.server);
      else if (!isRead && outcome === 'done') key.acknowledged = value;
      else if (!isRead && outcome === 'unknown') key.unknown = value;
      this.start();
    });
  }

  private drawKey(tag: string): ProbedKey {
    const keys = this.keys.get(tag) ?? [];
    this.keys.set(tag, keys);
    if (keys.filter(({ unknown }) => unknown === undefined).length < KEYS_OF_A_TAG) {
      const key = { name: `${tag}probe-${keys.length}`, acknowledged: null };
      keys.push(key);
      this.parts.scene.probedKeys.push(key);
    }
    return keys[this.parts.process.random.integer(keys.length)];
  }
}
