/**
 * A client that knows only the proxy. It keeps one connection, sends pipelines, and never sends a command again.
 *
 * Each of its commands has a number. A write appends its number to the client's own list, and a read returns the last element.
 * So the list shows how often each write ran, and in which order.
 */
import type { HostAndPort } from '../../client/address.js';
import { CommandLink } from '../../client/command-link.js';
import type { Reply } from '../../client/reply.js';
import type { Timer } from '../../platform/platform.js';
import type { VirtualProcess } from '../../platform/virtual/index.js';
import { between, oneOf } from '../plan/draw.js';
import type { Scene } from '../run/scene.js';
import type { RunClient } from './client.js';

export interface ProxiedCommand {
  /** The name of the client's list. */
  readonly key: string;
  readonly number: number;
  readonly isWrite: boolean;
  /** The length of the list after a write, the last element for a read, or an error. */
  readonly reply: Reply;
}

const FORMS = ['read', 'read', 'write', 'write', 'transaction', 'script'] as const;
const SCRIPT = "return redis.call('RPUSH', KEYS[1], ARGV[1])";
const LONGEST_PIPELINE = 6;
/** With this many replies outstanding the client sends no further pipeline. */
const MOST_PENDING = 24;

export function logIn({ world }: Scene, link: CommandLink): void {
  if (world.clientPassword !== null) link.send(['AUTH', world.clientPassword], null);
}

export class PipeliningClient implements RunClient {
  acknowledgedCount = 0;
  private readonly key: string;
  private link: CommandLink | null = null;
  private timer: Timer | null = null;
  private sent = 0;

  constructor(
    private readonly scene: Scene,
    private readonly process: VirtualProcess,
    private readonly proxy: HostAndPort,
  ) {
    this.key = `list-of-${process.name}`;
  }

  get name(): string {
    return this.process.name;
  }

  get awaitsLastReplies(): boolean {
    return this.timer === null && this.link !== null && this.link.pendingCount > 0;
  }

  start(): void {
    const onClose = (): void => this.scene.violate('proxy-errors', `the proxy has disconnected ${this.name}`);
    const link = new CommandLink(
      this.process.network,
      this.proxy,
      {},
      { onConnect: () => undefined, onClose },
    );
    this.link = link;
    logIn(this.scene, link);
    this.think(link);
  }

  stop(): void {
    this.timer?.cancel();
    this.timer = null;
  }

  private think(link: CommandLink): void {
    const { random, timers } = this.process;
    this.timer = timers.after(between(random, 1, 2 * this.scene.plan.workload.thinkMs), () => {
      if (link.pendingCount < MOST_PENDING) {
        link.cork();
        for (let left = between(random, 1, LONGEST_PIPELINE); left > 0; left--) this.send(link);
        link.uncork();
      }
      this.think(link);
    });
  }

  private send(link: CommandLink): void {
    const { key } = this;
    const number = ++this.sent;
    const form = oneOf(this.process.random, FORMS);
    const isWrite = form !== 'read';
    const report = (reply: Reply): void => {
      if (isWrite && typeof reply === 'number') this.acknowledgedCount++;
      this.scene.emit('proxied', { key, number, isWrite, reply });
    };
    const push = ['RPUSH', key, String(number)];
    switch (form) {
      case 'read':
        return link.send(['LINDEX', key, '-1'], report);
      case 'write':
        return link.send(push, report);
      case 'script':
        return link.send(['EVAL', SCRIPT, '1', key, String(number)], report);
      case 'transaction':
        link.send(['MULTI'], null);
        link.send(push, null);
        return link.send(['EXEC'], (reply) => report(Array.isArray(reply) ? reply[0] : reply));
    }
  }
}
