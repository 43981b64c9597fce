/** The clients of a run that know only a proxy: some that send pipelines, and a subscriber. */
import type { HostAndPort } from '../../client/address.js';
import type { Scene } from '../run/scene.js';
import { BlockedReader } from './blocked-reader.js';
import { IdleSubscriber } from './idle-subscriber.js';
import { PipeliningClient } from './pipelining-client.js';
import type { ProxyUser } from './proxy-user.js';
import { SplittingClient } from './splitting-client.js';

export class ProxyClients {
  readonly pipelining: readonly ProxyUser[];
  private readonly subscriber: IdleSubscriber;

  /** @param tags before a cluster: the hash tags of the keys */
  constructor(scene: Scene, proxy: HostAndPort, count: number, tags?: readonly string[]) {
    const { virtualWorld } = scene.world;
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
    if ('hasBlockedReader' in scene.plan)
      pipelining.push(
        new BlockedReader(scene, virtualWorld.createProcess('blocked-reader'), proxy, tags ?? ['']),
      );
    this.pipelining = pipelining;
  }

  findProblem(): string | null {
    const waiting = this.pipelining.find(({ awaitsLastReplies }) => awaitsLastReplies);
    if (waiting !== undefined) return `${waiting.name} has not got all replies`;
    return this.subscriber.hasMessage ? null : 'the idle subscriber gets no messages';
  }
}
