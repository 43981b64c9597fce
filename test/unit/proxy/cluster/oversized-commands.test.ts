/** Commands above the default of `maxClientBytes` in front of a cluster. */
import { expect, test } from 'vitest';
import { DEFAULT_KNOBS } from '../../../../src/base/platform/tuning-constants.js';
import { commandLimitBytes } from '../../../../src/proxy/cluster/oversized-commands.js';
import { ProxiedCluster } from '../../../support/proxied-cluster.js';

const MIB = 1024 * 1024;
const VALUE = 'x'.repeat(DEFAULT_KNOBS.proxyClientBytes + MIB);
const headerOf = (bytes: number): Buffer => Buffer.from(`*3\r\n$3\r\nSET\r\n$1\r\nc\r\n$${bytes}\r\n`);

test('an oversized command and an oversized transaction both run', () => {
  const cluster = new ProxiedCluster({ replicas: 0 });
  const [first, second] = [cluster.connect(), cluster.connect()];
  first.send('MULTI', ['SET', 'a', VALUE], 'STRLEN a', 'EXEC');
  second.send(['SET', 'b', VALUE], 'STRLEN b');
  expect(first.take(4)).toEqual(['OK', 'QUEUED', 'QUEUED', ['OK', VALUE.length]]);
  expect(second.take(2)).toEqual(['OK', VALUE.length]);
});

test('a stalled upload delays only other oversized commands, and only for the longest wait', () => {
  const cluster = new ProxiedCluster({ replicas: 0, settings: { maxWaitMs: 2000 } });
  const [stalled, large, small] = [cluster.connect(), cluster.connect(), cluster.connect()];
  stalled.connection.write(headerOf(VALUE.length));
  cluster.world.advance(5000);
  large.send(['SET', 'b', VALUE]);
  cluster.world.advance(1000);
  expect([small.call('EXISTS b'), stalled.isClosed]).toEqual([0, false]);
  expect([large.take(1), stalled.isClosed]).toEqual([['OK'], true]);
});

test('the limit follows the memory, and a larger command is refused at its header', () => {
  expect([1024 * MIB, Infinity].map(commandLimitBytes)).toEqual([64 * MIB, 513 * MIB]);
  const client = new ProxiedCluster({ replicas: 0 }).connect();
  client.connection.write(headerOf(514 * MIB));
  expect(client.take(1)).toMatchObject([{ text: 'ERR Protocol error: too big request for the proxy' }]);
});
