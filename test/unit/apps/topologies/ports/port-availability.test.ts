/** The check for free ports on systems where a bind succeeds beside a wildcard listener. */
import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { isPortFree, type PortPlatform } from '../../../../../src/apps/topologies/ports/port-availability.js';
import { temporaryDirectory } from '../../../../../src/apps/topologies/topology.js';
import { createNodePlatform } from '../../../../../src/base/platform/node/index.js';
import type { Network, Processes } from '../../../../../src/base/platform/platform.js';
import { VirtualWorld } from '../../../../../src/base/platform/virtual/index.js';
import { freePort } from '../../../../support/ports.js';

const HOST = '127.0.0.1';
const real = createNodePlatform();

/** Every bind succeeds, every connection goes to `port`, and no timeout expires. */
function machine(operatingSystem: string, port: number): PortPlatform {
  const network: Pick<Network, 'listen' | 'connect'> = {
    listen: (_address, ...rest) => real.network.listen({ host: HOST, port: 0 }, ...rest),
    connect: (_address, ...rest) => real.network.connect({ host: HOST, port }, ...rest),
  };
  const { timers } = new VirtualWorld().createProcess('tool');
  return { timers, network: network as Network, processes: { operatingSystem } as Processes };
}

async function serverThatReplies(reply: string): Promise<number> {
  const server = createServer((socket) => socket.once('data', () => socket.end(reply)));
  onTestFinished(() => void server.close());
  await once(server.listen(0, HOST), 'listening');
  return (server.address() as AddressInfo).port;
}

test.each(['Darwin', 'Windows_NT'])(
  'on %s a port is free only if nothing accepts connections',
  async (system) => {
    expect(await isPortFree(machine(system, await serverThatReplies('')), HOST, 6379)).toBe(false);
    expect(await isPortFree(machine(system, await freePort()), HOST, 6379)).toBe(true);
  },
);

test.each([
  ['RTSP/1.0 400 Bad Request\r\n', true],
  ['', true],
  ['+PONG\r\n', false],
  ['-NOAUTH Authentication required.\r\n', false],
])('on macOS Redis occupies port 7000, and AirPlay does not: %j', async (reply, isFree) => {
  expect(await isPortFree(machine('Darwin', await serverThatReplies(reply)), HOST, 7000)).toBe(isFree);
});

test('a temporary directory has a normalized path if TMPDIR ends with a slash', () => {
  const processes = { ...real.processes, environment: { TMPDIR: '/var/T/' } };
  expect(temporaryDirectory({ processes, random: real.random })).toMatch(/^\/var\/T\/vedette-\w+$/);
});
