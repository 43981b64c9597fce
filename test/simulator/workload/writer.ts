/**
 * The write loop of a client. It sends one write at a time: some with a command on shared keys before it, some with a
 * WAIT after it. A failed write is not repeated, because the client does not know whether it was executed.
 */
import type { ResponseCallback } from '../../../src/client/connection.js';
import type { Reply } from '../../../src/client/reply.js';
import type { Timer } from '../../../src/base/platform/platform.js';
import type { VirtualProcess } from '../../../src/base/platform/virtual/index.js';
import type { Workload } from '../plan/plan.js';
import type { Scene } from '../run/scene.js';
import { drawMixedCommands } from './mixed-commands.js';
import type { Write } from './write-ledger.js';

const WAIT_TIMEOUT_MS = 300;

/** The server for a write, with its connection. */
export interface Destination {
  /** Name of the server. */
  readonly server: string;
  request(args: readonly string[], callback: ResponseCallback): void;
}

/** How a client of this kind of topology reaches the servers. */
export interface Routing {
  /** Draws the hash tag behind the name of a key. */
  readonly drawTag?: () => string;
  /** Returns null when no server is known for writes now. */
  readonly destinationOf: (tag: string) => Destination | null;
  /** Sends a command with one key, the first argument. The callback gets the server that replied, too. */
  readonly request?: (
    destination: Destination,
    args: readonly string[],
    callback: RoutedReplyCallback,
  ) => void;
  /** Called after a refusal or without a reply: the client looks for the master again. */
  readonly leave?: () => void;
}

/** @param receiver the server that gave the reply */
export type RoutedReplyCallback = (error: Error | null, reply: Reply, receiver: Destination) => void;

export interface WriterContext extends Routing {
  readonly scene: Scene;
  readonly process: VirtualProcess;
  readonly workload: Workload;
}

/** The operation that a client repeats. */
export interface ClientLoop {
  /** Writes acknowledged so far; for a client that only reads, the answered reads. */
  readonly acknowledgedCount: number;
  start(): void;
  stop(): void;
}

export class Writer implements ClientLoop {
  acknowledgedCount = 0;
  private timer: Timer | null = null;
  private isStopped = false;

  constructor(private readonly context: WriterContext) {}

  start(): void {
    const { process, workload } = this.context;
    if (this.isStopped) return;
    const delayMs = workload.thinkMs * (0.5 + process.random.fraction());
    this.timer = process.timers.after(delayMs, () => this.write());
  }

  stop(): void {
    this.isStopped = true;
    this.timer?.cancel();
  }

  private write(): void {
    const { scene, drawTag, destinationOf } = this.context;
    const tag = drawTag?.() ?? '';
    const destination = destinationOf(tag);
    if (destination === null) {
      this.start();
      return;
    }
    this.mix(destination, tag);
    const write = scene.writes.begin(destination.server, scene.nowMs, tag);
    const request = this.context.request ?? requestOnce;
    request(destination, ['SET', write.key, write.value], (error, reply, receiver) => {
      if (error !== null || reply !== 'OK') this.start();
      else this.acknowledged({ destination: receiver, write });
    });
  }

  /** Sends commands on shared keys before the write, over the same connection, without waiting for their replies. */
  private mix(destination: Destination, tag: string): void {
    const { scene, process, workload } = this.context;
    if (workload.mixShare === 0 || process.random.fraction() >= workload.mixShare) return;
    for (const command of drawMixedCommands(process.random, tag)) {
      destination.request(command, (error, reply) => {
        if (error === null) scene.emit('mixed', command, reply);
      });
    }
  }

  private acknowledged({ destination, write }: { destination: Destination; write: Write }): void {
    const { scene, process, workload } = this.context;
    write.server = destination.server;
    write.acknowledgedMs = scene.nowMs;
    this.acknowledgedCount++;
    scene.emit('acknowledged', write);
    if (process.random.fraction() >= workload.waitShare) {
      this.start();
      return;
    }
    const wanted = String(1 + process.random.integer(2));
    destination.request(['WAIT', wanted, String(WAIT_TIMEOUT_MS)], (error, reply) => {
      if (error === null && typeof reply === 'number') scene.emit('waited', write, reply);
      this.start();
    });
  }
}

export function requestOnce(
  destination: Destination,
  args: readonly string[],
  callback: RoutedReplyCallback,
): void {
  destination.request(args, (error, reply) => callback(error, reply, destination));
}
