/** The clients of a run that know only a proxy: some that send pipelines, and subscribers. */
import type { HostAndPort } from '../../../src/client/address.js';
import { guaranteedAmong } from '../checkers/each-message-once.js';
import type { Scene } from '../run/scene.js';
import { BlockedReader } from './blocked-reader.js';
import { BurstClient } from './burst-client.js';
import { IdleSubscriber } from './idle-subscriber.js';
import { ImpatientClient } from './impatient-client.js';
import { PipeliningClient } from './pipelining-client.js';
import type { ProxyUser } from './proxy-user.js';
import { PublishingClient, type Publication } from './publishing-client.js';
import { SplittingClient } from './splitting-client.js';
import { SubscribingClient } from './subscribing-client.js';

/** The proxy has replaced a dead link after this time. The checker judges the messages that are still missing. */
const LAST_MESSAGES_MS = 15_000;

interface ProxyAccess {
  readonly address: HostAndPort;
  /** Starts a further proxy, so that messages are answered while the links of the first one fail. */
  start?(name: string): HostAndPort;
}

export class ProxyClients {
  readonly pipelining: readonly (ProxyUser | ImpatientClient | BurstClient)[];
  private readonly subscriber: IdleSubscriber;
  private readonly checkingSubscriber: SubscribingClient | null = null;
  private readonly publications: Publication[] = [];
  private stoppedMs = Infinity;

  /** @param tags in front of a cluster: the hash tags of the keys */
  constructor(
    private readonly scene: Scene,
    access: ProxyAccess,
    count: number,
    tags?: readonly string[],
  ) {
    const { virtualWorld } = scene.world;
    const proxy = access.address;
    this.subscriber = new IdleSubscriber(scene, virtualWorld.createProcess('subscriber'), proxy);
    const pipelining: ProxyUser[] = Array.from(
      { length: count },
      (_, index) =>
        new PipeliningClient(
          scene,
          virtualWorld.createProcess(`proxy-client-${index + 1}`),
          proxy,
          tags ?? [''],
        ),
    );
    if (tags !== undefined)
      pipelining.push(new SplittingClient(scene, virtualWorld.createProcess('splitter'), proxy, tags));
    if (scene.plan.subscribers !== undefined) {
      scene.on('published', (publication) => this.publications.push(publication));
      const other = access.start?.('second-proxy') ?? proxy;
      pipelining.push(
        new PublishingClient(scene, virtualWorld.createProcess('publisher'), other, tags ?? ['']),
      );
      const process = virtualWorld.createProcess('checking-subscriber');
      this.checkingSubscriber = new SubscribingClient(scene, process, proxy, tags ?? ['']);
    }
    if ('hasBlockedReader' in scene.plan)
      pipelining.push(
        new BlockedReader(scene, virtualWorld.createProcess('blocked-reader'), proxy, tags ?? ['']),
      );
    const impatient = ('hasImpatientClients' in scene.plan ? (tags ?? ['']) : []).map(
      (tag, index) =>
        new ImpatientClient(
          scene,
          virtualWorld.createProcess(`impatient-${index + 1}`),
          proxy,
          `${tag}impatient`,
        ),
    );
    const bursting =
      scene.plan.hasBurstClient === true
        ? [new BurstClient(scene, virtualWorld.createProcess('burst-client'), proxy, tags)]
        : [];
    this.pipelining = [...pipelining, ...impatient, ...bursting];
  }

  findProblem(): string | null {
    const waiting = this.pipelining.find(({ awaitsLastReplies }) => awaitsLastReplies);
    if (waiting !== undefined) return `${waiting.name} has not got all replies`;
    if (this.awaitsLastMessages) return 'messages are on their way';
    return this.subscriber.hasMessage ? null : 'the idle subscriber gets no messages';
  }

  private get awaitsLastMessages(): boolean {
    const { scene } = this;
    if (!scene.areClientsStopped) return false;
    this.stoppedMs = Math.min(this.stoppedMs, scene.nowMs);
    return (
      scene.nowMs - this.stoppedMs < LAST_MESSAGES_MS &&
      this.checkingSubscriber?.lacks(guaranteedAmong(scene, this.publications)) === true
    );
  }
}
