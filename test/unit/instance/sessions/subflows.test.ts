/** The further connections of a shared link between a proxy and a server, in virtual time. */
import { expect, it } from 'vitest';
import type { SharedLink } from '../../../../src/base/multiplexing/shared-link.js';
import type { VirtualConnection } from '../../../../src/base/multiplexing/virtual-connection.js';
import { MASTER, ProxiedGroup } from '../../../support/proxied-group.js';

const LARGE = 'x'.repeat(300_000);

function start() {
  const group = new ProxiedGroup();
  const client = group.connect();
  client.call('SET small 1');
  const { server } = group.world.service(MASTER);
  const link = (): SharedLink =>
    ([...server.clients.all()].find(({ session }) => session !== null)!.connection as VirtualConnection).link;
  return { group, client, server, link, count: () => group.network.connectionCount(['proxy'], [MASTER]) };
}

it('a link gets two further connections with its first large value, and they end with it', () => {
  const { group, client, server, count } = start();
  const before = count();
  group.world.advance(3000);
  expect(count()).toBe(before);
  client.call(['SET', 'large', LARGE]);
  group.world.advance(20_000);
  expect([count() - before, server.proxyLinks.count]).toEqual([2, 1]);
  client.connection.end();
  group.world.advance(8000);
  expect(count()).toBe(before - 1);
});

it('a small command passes large requests that do not arrive', () => {
  const { group, client, link } = start();
  client.call(['SET', 'large', LARGE]);
  group.world.advance(20);
  const bulk = link().subflowUpTo(2).connection;
  bulk.pause();
  client.send(['SET', 'large', `${LARGE}y`], 'STRLEN large');
  group.world.advance(20);
  expect([group.connect().call('GET small'), client.received]).toEqual(['1', []]);
  bulk.resume();
  expect(client.take(2)).toEqual(['OK', LARGE.length + 1]);
});

it.each(['reset', 'pause'] as const)(
  'each command runs once when only a further connection fails: %s',
  (fault) => {
    const { group, client, link } = start();
    client.call(['SET', 'large', LARGE]);
    group.world.advance(20);
    link().subflowUpTo(2).connection[fault]();
    client.send(['APPEND', 'large', LARGE], 'INCR small');
    expect(client.take(2, 9000)).toEqual([2 * LARGE.length, 2]);
  },
);

it('a server joins a connection only to a link that it has, and for a user who may share one', () => {
  const client = new ProxiedGroup().connect(MASTER);
  const commands = [
    'SESSION JOIN other 1',
    'SESSION JOIN other 3',
    'ACL SETUSER default -client',
    'SESSION JOIN other 1',
  ];
  expect(client.codes(...commands, 'PING')).toEqual(['ERR', 'ERR', 'OK', 'NOPERM', 'PONG']);
});
