/** The addresses that the nodes of a cluster of `vedette serve` tell each other, in virtual time. */
import { expect, test } from 'vitest';
import { senderHost } from '../../../../src/cluster/bus/sender-host.js';
import { formed } from '../../../support/served-calls.js';

test('a node with --bind connects from that address and does not announce it, because a NAT may stand before it', () => {
  const members = [...'abcdefghi'];
  const world = formed({ members, isCluster: true, bindsOwnAddress: true });
  for (const host of members)
    expect(world.serverOf(host)?.server.config.values).toMatchObject({
      'cluster-announce-ip': '',
      'bind-source-addr': world.virtualWorld.host(host).address,
    });
});

test.each([
  ['a sidecar on loopback', '127.0.0.6', '192.0.2.1', 16379, ''],
  ['a sidecar with IPv6', '::6', '2001:db8::1', 16379, ''],
  ["a sidecar at the pod's address", '192.0.2.1', '192.0.2.1', 16379, ''],
  ['a sidecar that connects to loopback', '127.0.0.1', '127.0.0.1', 16379, ''],
  ['another machine or its NAT', '192.0.2.2', '192.0.2.1', 16379, '192.0.2.2'],
  ['a node at another port', '192.0.2.1', '192.0.2.1', 16380, '192.0.2.1'],
  ['a node at another loopback address', '127.0.0.6', '127.0.0.1', 16379, '127.0.0.6'],
])('the address of the sender on a link from %s', (_, remoteAddress, localAddress, busPort, host) => {
  const link = { direction: 'from', remoteAddress, localAddress } as const;
  expect(senderHost(link, { host: '', busPort }, 16379)).toBe(host);
  expect(senderHost(link, { host: '192.0.2.9', busPort }, 16379)).toBe('192.0.2.9');
});
