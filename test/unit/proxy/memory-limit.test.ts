/** Commands at the proxy's memory limit while its master changes or is gone. */
import { describe, expect, test } from 'vitest';
import type { MasterRoute } from '../../../src/proxy/servers/master-route.js';
import { encodeCommand } from '../../../src/base/resp/command-writer.js';
import type { VirtualClient } from '../../support/proxied-cluster.js';
import { MASTER, ProxiedGroup } from '../../support/proxied-group.js';
import { ErrorReply } from '../../support/resp.js';

const LIMIT_BYTES = 64 * 1024;
const setOf = (valueBytes: number): Buffer => encodeCommand(['SET', 'large', 'x'.repeat(valueBytes)]);
const codesOf = (client: VirtualClient, count: number) =>
  client.take(count).map((reply) => (reply instanceof ErrorReply ? reply.text.split(' ')[0] : reply));

test.each([
  ['SET', 'large'],
  ['MGET', 'large'],
])(
  'a large %s whose upload ends during a failover gets TRYAGAIN, and the connection goes on',
  (name, key) => {
    const group = new ProxiedGroup({ maxClientBytes: LIMIT_BYTES });
    const { world } = group;
    const client = group.connect();
    const upload = encodeCommand([name, key, 'x'.repeat(2 * LIMIT_BYTES)]);
    client.connection.write(upload.subarray(0, -100));
    world.advance(50);
    world.member(MASTER).process.pause();
    world.until(() => (group.proxy['servers'] as MasterRoute).isHolding);
    client.connection.write(upload.subarray(-100));

    expect(codesOf(client, 1)).toEqual(['TRYAGAIN']);
    expect(client.pipeline('EXISTS large', 'INCR count')).toEqual([0, 1]);
  },
);

describe('when the waiting commands reach the limit without a master', () => {
  function withoutMaster() {
    const group = new ProxiedGroup({ maxClientBytes: LIMIT_BYTES });
    const client = group.connect();
    expect(client.call('PING')).toBe('PONG');
    group.world.member(MASTER).kill();
    group.world.advance(50);
    return { group, client };
  }

  test('a MULTI that has arrived in part still begins its transaction', () => {
    const { client } = withoutMaster();
    const multi = encodeCommand(['MULTI']);
    client.connection.write(Buffer.concat([setOf(LIMIT_BYTES - 40), multi.subarray(0, -3)]));
    expect(codesOf(client, 1)).toEqual(['MASTERDOWN']);
    client.connection.write(multi.subarray(-3));
    client.send('INCR count', 'DISCARD', 'EXISTS count');

    expect(codesOf(client, 4)).toEqual(['OK', 'QUEUED', 'OK', 0]);
  });

  test('CLIENT REPLY still mutes the commands that fail, unless it is invalid', () => {
    const { group, client } = withoutMaster();
    client.send(
      'CLIENT REPLY SKIP',
      'INCR count',
      'CLIENT REPLY OFF',
      'INCR count',
      'CLIENT REPLY ON',
      'CLIENT REPLY',
    );
    client.connection.write(setOf(LIMIT_BYTES));
    expect(codesOf(client, 3)).toEqual(['OK', 'MASTERDOWN', 'MASTERDOWN']);
    group.world.until(() => group.proxy.master !== null);

    expect(client.call('INCR count')).toBe(1);
  });
});

test('a transaction above the limit is discarded as a whole when its link breaks', () => {
  const group = new ProxiedGroup({ maxClientBytes: LIMIT_BYTES });
  const client = group.connect();
  client.send('MULTI', 'INCR count', ['SET', 'large', 'x'.repeat(2 * LIMIT_BYTES)]);
  expect(client.take(3)).toEqual(['OK', 'QUEUED', 'QUEUED']);
  group.breakLinks();
  group.world.advance(50);

  expect(client.pipeline('INCR count', 'EXEC', 'EXISTS count large')).toMatchObject([
    'QUEUED',
    { text: expect.stringMatching(/^EXECABORT .* no room to keep the transaction/) as unknown },
    0,
  ]);
});

test.each(['SUBSCRIBE', 'BLPOP', 'AUTH', 'HELLO'])('%s above the limit ends the connection', (name) => {
  const client = new ProxiedGroup({ maxClientBytes: LIMIT_BYTES }).connect();
  client.connection.write(encodeCommand([name, 'x'.repeat(2 * LIMIT_BYTES), '0']).subarray(0, -100));

  expect(client.take(2)).toMatchObject([{ text: 'ERR Protocol error: too big request for the proxy' }]);
  expect(client.isClosed).toBe(true);
});

test('a write in flight gets UNCONFIRMED if the limit is reached before a master can tell its outcome', () => {
  const group = new ProxiedGroup({ maxClientBytes: LIMIT_BYTES });
  const client = group.connect();
  expect(client.call('INCR count')).toBe(1);
  group.world.member(MASTER).process.pause();
  client.send('INCR count');
  group.world.advance(10);
  group.world.member(MASTER).kill();
  group.world.advance(50);
  client.connection.write(setOf(LIMIT_BYTES));

  expect(codesOf(client, 2)).toEqual(['UNCONFIRMED', 'MASTERDOWN']);
});
