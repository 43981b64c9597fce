/** The addresses that the nodes of a cluster of `vedette serve` tell each other, in virtual time. */
import { expect, test } from 'vitest';
import { formed } from '../../support/served-calls.js';

test('a node with --bind connects from that address and does not announce it, because a NAT may stand before it', () => {
  const members = [...'abcdefghi'];
  const world = formed({ members, isCluster: true, bindsOwnAddress: true });
  for (const host of members)
    expect(world.serverOf(host)?.server.config.values).toMatchObject({
      'cluster-announce-ip': '',
      'bind-source-addr': world.virtualWorld.host(host).address,
    });
});
