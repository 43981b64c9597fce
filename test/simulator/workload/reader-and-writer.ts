/**
 * The loop of a client that reads and writes a few shared keys, and writes numbered keys as {@link Writer} does. It keeps
 * each operation with its times and its outcome. Some operations are sent together in a pipeline.
 */
import { ReplyError, type Reply } from '../../../src/client/reply.js';
import type { Timer } from '../../../src/base/platform/platform.js';
import type { Operation, Outcome } from '../linearizability/operation.js';
import type { KeyLog } from './operation-log.js';
import { requestOnce, type ClientLoop, type Destination, type WriterContext } from './writer.js';

const KEYS_OF_A_KIND = 2;
const CALM_FACTOR = 10;
const PIPELINE_SHARE = 0.2;
const MAX_PIPELINE_LENGTH = 4;
const NUMBERED_SHARE = 0.2;
const LIST_SHARE = 0.25;
const READ_SHARE = 0.5;

/** The codes of errors that say that the command was not executed. After any other error the outcome is unknown. */
const REFUSALS: ReadonlySet<string> = new Set([
  'ASK',
  'CLUSTERDOWN',
  'LOADING',
  'MASTERDOWN',
  'MISCONF',
  'MOVED',
  'NOAUTH',
  'NOREPLICAS',
  'NOTLEADING',
  'READONLY',
  'TRYAGAIN',
]);

export class ReaderAndWriter implements ClientLoop {
  acknowledgedCount = 0;
  private timer: Timer | null = null;
  private isStopped = false;
  /**
   * One client of several only reads. The others wait behind their own writes, and so they would not notice a master that
   * answers reads after it was replaced.
   */
  private readonly onlyReads: boolean;
  /** Operations without a result. */
  private open = 0;
  /** The generation of the keys of the last operation. */
  private generation = 0;
  /** A master that became a replica while durable mode was off has kept its clients, and reads there have no guarantees. */
  private mustReconnect = false;

  constructor(private readonly context: WriterContext) {
    const { process, workload } = context;
    this.onlyReads = workload.clients > 1 && process.name === 'client-1';
    context.scene.on('mode-switched', (isOn) => (this.mustReconnect ||= isOn));
  }

  start(): void {
    const { process, scene, workload } = this.context;
    if (this.isStopped) return;
    // After the faults the members only have to agree, which takes long and needs few writes.
    const thinkMs = scene.isHealed ? workload.thinkMs * CALM_FACTOR : workload.thinkMs;
    const delayMs = thinkMs * (0.5 + process.random.fraction());
    this.timer = process.timers.after(delayMs, () => this.act());
  }

  stop(): void {
    this.isStopped = true;
    this.timer?.cancel();
  }

  private act(): void {
    const { process, scene, drawTag, destinationOf, leave } = this.context;
    const { random } = process;
    // A master that was replaced while durable mode was off has kept its clients, which read from a replica since.
    if (this.generation !== scene.operations.generation) leave?.();
    this.generation = scene.operations.generation;
    if (this.mustReconnect) this.context.leave?.();
    this.mustReconnect = false;
    const tag = drawTag?.() ?? '';
    const destination = destinationOf(tag);
    if (destination === null) {
      this.start();
      return;
    }
    const count = random.fraction() < PIPELINE_SHARE ? 1 + random.integer(MAX_PIPELINE_LENGTH) : 1;
    // Some calls complete immediately, because the connection is closed.
    this.open = count;
    for (let index = 0; index < count; index++) {
      if (!this.onlyReads && random.fraction() < NUMBERED_SHARE) this.writeNumbered(destination, tag);
      else this.useShared(destination, tag);
    }
  }

  private writeNumbered(destination: Destination, tag: string): void {
    const { scene } = this.context;
    const write = scene.writes.begin(destination.server, scene.nowMs, tag);
    this.request(destination, ['SET', write.key, write.value], (outcome, _reply, receiver) => {
      if (outcome !== 'done') return;
      write.server = receiver.server;
      write.acknowledgedMs = scene.nowMs;
      this.acknowledgedCount++;
      scene.emit('acknowledged', write);
    });
  }

  private useShared(destination: Destination, tag: string): void {
    const { scene, process } = this.context;
    const { random } = process;
    const kind = random.fraction() < LIST_SHARE ? 'list' : 'register';
    const log = scene.operations.key(kind, random.integer(KEYS_OF_A_KIND), tag);
    const startMs = scene.nowMs;
    const isRead = this.onlyReads || random.fraction() < READ_SHARE;
    const value = isRead ? null : scene.operations.nextUniqueValue();
    this.request(destination, commandFor(log, value), (outcome, reply) => {
      const endMs = outcome === 'unknown' ? Infinity : scene.nowMs;
      const result = resultOf(log, value, outcome === 'done' ? reply : null);
      log.operations.push({ client: process.name, startMs, endMs, outcome, ...result });
      if (outcome === 'done' && isRead === this.onlyReads) this.acknowledgedCount++;
    });
  }

  private request(
    destination: Destination,
    args: readonly string[],
    done: (outcome: Outcome, reply: Reply, receiver: Destination) => void,
  ): void {
    const request = this.context.request ?? requestOnce;
    request(destination, args, (error, reply, receiver) => {
      const outcome = outcomeOf(error, reply);
      done(outcome, reply, receiver);
      if (--this.open === 0) this.start();
      if (outcome !== 'done') this.context.leave?.();
    });
  }
}

/** @param value null: the command reads */
function commandFor({ kind, key }: KeyLog, value: string | null): readonly string[] {
  if (value === null) return ['GET', key];
  return [kind === 'list' ? 'APPEND' : 'SET', key, value];
}

type Result<Kind> = Kind extends Operation ? Omit<Kind, 'client' | 'startMs' | 'endMs' | 'outcome'> : never;

function resultOf({ kind }: KeyLog, value: string | null, reply: Reply): Result<Operation> {
  if (value === null) return { kind: 'read', value: typeof reply === 'string' ? reply : null };
  if (kind === 'register') return { kind: 'set', value };
  return { kind: 'append', value, length: typeof reply === 'number' ? reply : null };
}

export function outcomeOf(error: Error | null, reply: Reply): Outcome {
  if (error !== null) return 'unknown';
  if (!(reply instanceof ReplyError)) return 'done';
  return REFUSALS.has(reply.code) ? 'refused' : 'unknown';
}
