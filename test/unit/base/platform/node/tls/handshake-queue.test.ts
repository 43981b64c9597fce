import { beforeEach, expect, test } from 'vitest';
import { HandshakeQueue } from '../../../../../../src/base/platform/node/tls/handshake-queue.js';
import type { Timers } from '../../../../../../src/base/platform/platform.js';
import { VirtualWorld } from '../../../../../../src/base/platform/virtual/index.js';

let world: VirtualWorld;
let timers: Timers;

beforeEach(() => {
  world = new VirtualWorld({ seed: 1 });
  timers = world.createProcess('server').timers;
});

/** Enters handshakes, and returns the names of those that have begun and the functions that end them. */
function enter(queue: HandshakeQueue, ...clients: [host: string, name: string][]): [string, () => void][] {
  const begun: [string, () => void][] = [];
  for (const [host, name] of clients) queue.enter(host, (leave) => begun.push([name, leave]));
  return begun;
}

test('two handshakes run at a time, and the next one begins when one is over', () => {
  const begun = enter(new HandshakeQueue(timers), ['a', '1'], ['a', '2'], ['a', '3'], ['a', '4']);
  expect(begun.map(([name]) => name)).toEqual(['1', '2']);
  begun[0]![1]();
  begun[0]![1]();
  expect(begun.map(([name]) => name)).toEqual(['1', '2', '3']);
});

test('a client that takes long does not hold up the others', () => {
  const begun = enter(new HandshakeQueue(timers), ['a', '1'], ['a', '2'], ['a', '3'], ['a', '4']);
  world.advance(5);
  expect(begun.map(([name]) => name)).toEqual(['1', '2', '3', '4']);
});

test('hosts take turns, so a sentinel does not wait for all clients of another host', () => {
  const queue = new HandshakeQueue(timers);
  const clients = Array.from({ length: 1000 }, (_, index): [string, string] => [
    'clients',
    `client ${index}`,
  ]);
  const begun = enter(queue, ...clients, ['sentinel', 'sentinel']);
  begun[0]![1]();
  begun[1]![1]();
  expect(begun.map(([name]) => name)).toEqual(['client 0', 'client 1', 'client 2', 'sentinel']);
});

test('a connection that comes after a thousand others of its host waits for few of them', () => {
  const queue = new HandshakeQueue(timers);
  const clients = Array.from({ length: 1000 }, (_, index): [string, string] => ['host', `client ${index}`]);
  const begun = enter(queue, ...clients, ['host', 'sentinel']);
  for (let index = 0; index < 4; index++) begun[index]![1]();
  expect(begun.map(([name]) => name)).toEqual([
    'client 0',
    'client 1',
    'client 2',
    'sentinel',
    'client 3',
    'client 999',
  ]);
});
