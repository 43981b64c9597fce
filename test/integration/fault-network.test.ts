import { createServer, connect, type Server, type Socket } from 'node:net';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { delay } from '../../src/base/platform/delay.js';
import { FaultNetwork, type LinkRule } from '../../src/apps/topologies/fault-network.js';
import { waitUntil } from '../../src/apps/topologies/wait.js';
import { createNodePlatform } from '../../src/base/platform/node/index.js';
import { freePort } from '../support/ports.js';

const platform = createNodePlatform();
let network: FaultNetwork;
let server: Server;
let port = 0;
const sockets: Socket[] = [];
/** The number of connections that the present test's server has seen closing. */
let closed = { count: 0 };

/** Starts a member that sends back each byte. */
beforeEach(async () => {
  network = new FaultNetwork(platform);
  port = await freePort();
  const count = (closed = { count: 0 });
  server = createServer((socket) => {
    sockets.push(socket);
    socket.on('data', (bytes) => socket.write(bytes));
    socket.on('close', () => count.count++);
    socket.on('error', () => undefined);
  });
  await new Promise<void>((resolve) => server.listen(port, network.hostOfMember('echo'), resolve));
  await network.relay('echo', port);
});

afterEach(() => {
  network.close();
  for (const socket of sockets.splice(0)) socket.destroy();
  server.close();
});

class Client {
  heard = '';
  isClosed = false;
  readonly socket: Socket;

  constructor(side: string) {
    this.socket = connect({ port, host: '127.0.0.1', localAddress: network.hostOfClients(side) });
    this.socket.on('data', (bytes) => (this.heard += bytes.toString()));
    this.socket.on('close', () => (this.isClosed = true));
    this.socket.on('error', () => undefined);
    sockets.push(this.socket);
  }

  hears(text: string): Promise<void> {
    return waitUntil(platform, 30_000, () =>
      Promise.resolve(this.heard === text ? null : `heard ${this.heard}`),
    );
  }
}

function cutFrom(side: string): LinkRule {
  return { isCut: (from, to) => from === side || to === side, delayMs: () => 0 };
}

test('a cut link delivers nothing in either direction, and all data in order after heal()', async () => {
  const [near, far] = [new Client('near'), new Client('far')];
  near.socket.write('a');
  far.socket.write('a');
  await Promise.all([near.hears('a'), far.hears('a')]);
  network.apply(cutFrom('far'));
  far.socket.write('b');
  near.socket.write('b');
  await near.hears('ab');
  far.socket.write('c');
  await delay(platform.timers, 50);
  expect(far.heard).toBe('a');
  network.heal();
  await far.hears('abc');
});

test('a cut link also holds back the end of a connection', async () => {
  const client = new Client('far');
  client.socket.write('a');
  await client.hears('a');
  network.apply(cutFrom('far'));
  client.socket.destroy();
  await delay(platform.timers, 50);
  expect(closed.count).toBe(0);
  network.heal();
  await waitUntil(platform, 30_000, () => Promise.resolve(closed.count === 1 ? null : 'still open'));
});

test('delayed data keeps its order', async () => {
  const delays = [60, 0, 20, 0, 0, 40];
  network.apply({ isCut: () => false, delayMs: () => delays.shift() ?? 0 });
  const client = new Client('near');
  for (const letter of 'abcdef') {
    client.socket.write(letter);
    await delay(platform.timers, 2);
  }
  await client.hears('abcdef');
});

test('connections to a member close when the member ends', async () => {
  const client = new Client('near');
  client.socket.write('a');
  await client.hears('a');
  for (const socket of sockets) if (socket !== client.socket) socket.destroy();
  await waitUntil(platform, 30_000, () => Promise.resolve(client.isClosed ? null : 'still open'));
});
