/** A client of the proxy that closes its connection when a reply is late, and goes on with a new one. Its writes append their numbers to a list. */
import type { HostAndPort } from '../../../src/client/address.js';
import { CommandLink } from '../../../src/client/command-link.js';
import type { Timer } from '../../../src/base/platform/platform.js';
import type { VirtualProcess } from '../../../src/base/platform/virtual/index.js';
import type { Scene } from '../run/scene.js';
import type { RunClient } from './client.js';
import { checkDisconnect } from './proxy-disconnects.js';
import { logIn } from './proxy-user.js';

/** The reply timeout, which is shorter than any failover of an unresponsive master. */
const TIMEOUT_MS = 150;
/** The end of a connection has reached the proxy after this time. */
const NOTICE_MS = 20;

export class ImpatientClient implements RunClient {
  acknowledgedCount = 0;
  readonly awaitsLastReplies = false;
  private link: CommandLink | null = null;
  private timer: Timer | null = null;
  private sentCount = 0;

  constructor(
    private readonly scene: Scene,
    private readonly process: VirtualProcess,
    private readonly proxy: HostAndPort,
    private readonly key: string,
  ) {}

  get name(): string {
    return this.process.name;
  }

  start(): void {
    this.after(this.scene.plan.workload.thinkMs, () => this.write());
  }

  stop(): void {
    this.timer?.cancel();
    this.link?.close();
    this.link = null;
  }

  private write(): void {
    const { key, scene } = this;
    const number = ++this.sentCount;
    (this.link ??= this.connect()).send(['RPUSH', key, String(number)], (reply) => {
      if (typeof reply === 'number') this.acknowledgedCount++;
      this.start();
    });
    this.after(TIMEOUT_MS, () => {
      this.stop();
      this.process.timers.after(NOTICE_MS, () => scene.emit('abandoned', key, number));
      this.start();
    });
  }

  private connect(): CommandLink {
    const judge = checkDisconnect(this.scene, `the proxy has disconnected ${this.name}`);
    // The client continues when its timeout expires.
    const onClose = (): void => {
      judge();
      this.link = null;
    };
    const link = new CommandLink(
      this.process.network,
      this.proxy,
      {},
      { onConnect: () => undefined, onClose },
    );
    logIn(this.scene, link);
    return link;
  }

  private after(delayMs: number, action: () => void): void {
    this.timer?.cancel();
    this.timer = this.process.timers.after(delayMs, action);
  }
}
