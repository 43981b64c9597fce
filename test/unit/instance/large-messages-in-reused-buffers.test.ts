/** A large message stays in reused buffers on its way through a cluster. Freed buffers are filled with a pattern here. */
import { expect, it } from 'vitest';
import { SeededRandom } from '../../../src/base/platform/virtual/index.js';
import type { SharedBuffer } from '../../../src/base/resp/shared-buffer.js';
import { BusLink } from '../../../src/cluster/bus/link.js';
import { patch } from '../../simulation/mutations/patch.js';
import { PORT } from '../../support/cluster-world.js';
import { SEED } from '../../support/fixed-seeds.js';
import { ProxiedCluster, VirtualClient } from '../../support/proxied-cluster.js';
import { Model } from '../../support/large-value-model.js';

const model = new Model(new SeededRandom(String(SEED)));

function start(): ProxiedCluster {
  return new ProxiedCluster({ knobs: { sharedBufferBytes: 4096 }, socketBufferBytes: 16_384 });
}

function connectTo({ world }: ProxiedCluster, name: string): VirtualClient {
  return new VirtualClient(world, `client-of-${name}`, { host: world.address(name), port: PORT });
}

/** Returns the number of subscribers that have got other bytes than were published. */
function publishBursts(): number {
  const cluster = start();
  const subscribers = [cluster.connect(), ...cluster.world.names.map((name) => connectTo(cluster, name))];
  for (const subscriber of subscribers) subscriber.call('SUBSCRIBE news');
  subscribers[1].connection.pause();
  const publisher = cluster.connect();
  const messages = Array.from({ length: 24 }, () => model.newValue());
  for (let at = 0; at < messages.length; at += 4)
    publisher.pipeline(...messages.slice(at, at + 4).map((message) => ['PUBLISH', 'news', message]));
  subscribers[1].connection.resume();
  const expected = JSON.stringify(messages.map((message) => ['message', 'news', message]));
  return subscribers.filter((each) => JSON.stringify(each.take(messages.length)) !== expected).length;
}

it('each node and the proxy deliver the bytes that were published, and release their buffers', () => {
  const held = new Set<SharedBuffer>();
  const [spy] = patch(
    BusLink,
    'send',
    (original) =>
      function (this: BusLink, bytes, shared) {
        if (shared) held.add(shared);
        original.call(this, bytes, shared);
      },
  );
  try {
    expect(publishBursts()).toBe(0);
  } finally {
    spy.remove();
  }
  expect(held.size).toBeGreaterThan(10);
  expect([...held].filter(({ holderCount }) => holderCount > 0)).toEqual([]);
});

it('a subscriber that publishes gets its own message after the reply', () => {
  const client = connectTo(start(), 'm1');
  client.pipeline('HELLO 3', 'SUBSCRIBE news');
  const [first, second] = ['a', 'b'].map((letter) => letter.repeat(20_000));
  client.send('MULTI', ['PUBLISH', 'news', first], ['PUBLISH', 'news', second], 'EXEC');
  expect(client.take(6).slice(4)).toEqual([
    { push: ['message', 'news', first] },
    { push: ['message', 'news', second] },
  ]);
});
