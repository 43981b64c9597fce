/** A client that knows only the proxy. It keeps its connection until the proxy closes it, sends pipelines, and never sends a command again. */
import type { HostAndPort } from '../../../src/client/address.js';
import { CommandLink } from '../../../src/client/command-link.js';
import { ReplyError, type Reply } from '../../../src/client/reply.js';
import type { Timer } from '../../../src/base/platform/platform.js';
import type { VirtualProcess } from '../../../src/base/platform/virtual/index.js';
import { between } from '../plan/draw.js';
import type { Scene } from '../run/scene.js';
import type { RunClient } from './client.js';
import { checkDisconnect } from './proxy-disconnects.js';

const MAX_PIPELINE_LENGTH = 6;
/** With this many replies outstanding the client sends no further pipeline. */
const MAX_PENDING = 24;

const CLOSED = new ReplyError('UNCONFIRMED The proxy has closed the connection.');

/** Reports an unknown outcome for the commands that are pending when it is closed. */
class ReportingLink extends CommandLink {
  private readonly callbacks = new Set<(reply: Reply) => void>();

  override send(args: readonly string[], callback: ((reply: Reply) => void) | null): void {
    const report = (reply: Reply): void => {
      this.callbacks.delete(report);
      callback?.(reply);
    };
    this.callbacks.add(report);
    super.send(args, report);
  }

  failPending(): void {
    for (const report of [...this.callbacks]) report(CLOSED);
  }
}

export function logIn({ world }: Scene, link: CommandLink): void {
  if (world.clientPassword !== null) link.send(['AUTH', world.clientPassword], null);
}

export abstract class ProxyUser implements RunClient {
  acknowledgedCount = 0;
  private link: CommandLink | null = null;
  private timer: Timer | null = null;

  /** @param tags each of its keys begins with one of them */
  constructor(
    protected readonly scene: Scene,
    protected readonly process: VirtualProcess,
    private readonly proxy: HostAndPort,
    protected readonly tags: readonly string[],
  ) {}

  get name(): string {
    return this.process.name;
  }

  get awaitsLastReplies(): boolean {
    return this.timer === null && this.link !== null && this.link.pendingCount > 0;
  }

  start(): void {
    this.link = this.connect();
    this.think();
  }

  protected connect(): CommandLink {
    const problem = `the proxy has disconnected ${this.name}`;
    const judge = checkDisconnect(this.scene, problem);
    const onClose = (): void => {
      // A further connection only reads.
      if (link !== this.link) return this.scene.violate('proxy-errors', problem);
      judge();
      this.link = null;
      link.failPending();
    };
    const link: ReportingLink = new ReportingLink(
      this.process.network,
      this.proxy,
      {},
      { onConnect: () => undefined, onClose },
    );
    logIn(this.scene, link);
    return link;
  }

  stop(): void {
    this.timer?.cancel();
    this.timer = null;
  }

  /** Adds a command or a transaction to a pipeline. */
  protected abstract send(link: CommandLink): void;

  private think(): void {
    const { random, timers } = this.process;
    const { workload, proxyThinkMs = workload.thinkMs } = this.scene.plan;
    this.timer = timers.after(between(random, 1, 2 * proxyThinkMs), () => {
      const link = (this.link ??= this.connect());
      if (link.pendingCount < MAX_PENDING) {
        link.cork();
        for (let left = between(random, 1, MAX_PIPELINE_LENGTH); left > 0; left--) this.send(link);
        link.uncork();
      }
      this.think();
    });
  }
}
