/** Addresses in the virtual network: hosts that move, and hosts that share an address. */
import { expect, test } from 'vitest';
import { VirtualWorld } from '../../../../../../src/base/platform/virtual/index.js';
import { connect, listen } from '../../virtual-fixture.js';

test('a host that changes its address keeps its disk, and nothing answers at the former address', () => {
  const world = new VirtualWorld();
  const former = world.createProcess('server').host;
  former.disk.put('/server/file', 'kept');
  expect(() => world.changeAddress('server')).toThrow('still has power');
  former.powerLoss();
  world.changeAddress('server');
  const server = world.createProcess('server');
  listen(server, { host: '0.0.0.0', port: 1 });
  const client = world.createProcess('client');
  const [atFormer, atNew] = [former, server.host].map(({ address }) =>
    connect(client, { host: address, port: 1 }),
  );
  world.advance(1000);
  expect(new Set([former.address, server.host.address, client.host.address]).size).toBe(3);
  expect([atFormer!.connected, atFormer!.closed, atNew!.connected]).toEqual([false, false, true]);
  expect(server.host.disk.text('/server/file')).toBe('kept');
});

test('connections arrive from the shared address while its rule applies to their hosts and port', () => {
  const world = new VirtualWorld();
  const server = world.createProcess('server');
  const accepted = [1, 2].map((port) => listen(server, { host: '0.0.0.0', port }));
  const [inside, outside] = [world.createProcess('inside'), world.createProcess('outside')];
  const seenAs = (from: typeof inside, port: number): string[] => {
    connect(from, { host: server.host.address, port });
    world.advance(10);
    const { remoteAddress, localAddress } = accepted[port - 1]!.at(-1)!.connection;
    return [remoteAddress, localAddress];
  };
  const rule = { names: ['server', 'inside'], port: 1, peerAddress: '127.0.0.6', ownAddress: '127.0.0.1' };
  const remove = world.network.sharedAddresses.add(rule);
  expect(seenAs(inside, 1)).toEqual(['127.0.0.6', '127.0.0.1']);
  expect(seenAs(inside, 2)).toEqual([inside.host.address, server.host.address]);
  expect(seenAs(outside, 1)).toEqual([outside.host.address, server.host.address]);
  remove();
  expect(seenAs(inside, 1)).toEqual([inside.host.address, server.host.address]);
});
