/** The Node network against real sockets on 127.0.0.1 and in a temporary directory. */
import dns from 'node:dns';
import { mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { connect as netConnect, createServer, Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { createNodePlatform } from '../../../../../src/base/platform/node/index.js';
import type { Address, Listener, ListenOptions } from '../../../../../src/base/platform/platform.js';
import { needs } from '../../../../support/programs.js';
import { clientSettings, serverSettings } from '../../../../support/tls-settings.js';
import { RecordingHandler, until } from '../recording-handler.js';

const { network } = createNodePlatform();

let directory: string;
const listeners: Listener[] = [];
/** Whether the connections of a test are TLS connections. */
let isTls = false;

function failOnBadHandshake(error: Error): void {
  throw error;
}

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'vedette-node-network-'));
});

afterEach(() => {
  for (const listener of listeners.splice(0)) listener.close();
  rmSync(directory, { recursive: true, force: true });
});

/** Listens, and gives each accepted connection a handler that records its events. */
async function listen(
  address: Address,
  options: ListenOptions = {},
): Promise<{ address: Address; accepted: RecordingHandler[] }> {
  const accepted: RecordingHandler[] = [];
  const listener = await new Promise<Listener>((resolve, reject) => {
    network.listen(
      address,
      isTls
        ? { ...options, tls: { settings: () => serverSettings, onFailure: failOnBadHandshake } }
        : options,
      (connection) => {
        const handler = new RecordingHandler();
        handler.connection = connection;
        connection.handler = handler;
        accepted.push(handler);
      },
      (error, bound) => {
        if (bound === null) reject(error ?? new Error('neither error nor listener'));
        else resolve(bound);
      },
    );
  });
  listeners.push(listener);
  return { address: listener.address, accepted };
}

function connect(address: Address): RecordingHandler {
  const handler = new RecordingHandler();
  handler.connection = network.connect(address, isTls ? { tls: clientSettings } : {}, handler);
  return handler;
}

async function connectedPair(
  address: Address,
): Promise<{ client: RecordingHandler; server: RecordingHandler }> {
  const { address: bound, accepted } = await listen(address);
  const client = connect(bound);
  await until(() => client.connected && accepted.length === 1);
  return { client, server: accepted[0] as RecordingHandler };
}

const ANY_PORT: Address = { host: '127.0.0.1', port: 0 };

describe.each(['TCP', 'Unix', 'TLS'] as const)('a %s connection', (kind) => {
  if (kind === 'Unix') needs('posix');
  const address = (): Address => (kind === 'Unix' ? { path: join(directory, 'server.sock') } : ANY_PORT);

  beforeEach(() => {
    isTls = kind === 'TLS';
  });

  afterEach(() => {
    isTls = false;
  });

  test('data that the peer sent before it closed is delivered, although a write fails first', async () => {
    const { client, server } = await connectedPair(address());
    // Everything happens in one turn, so that no read comes in between and the last write meets a closed peer.
    client.connection.write(Buffer.from('unread'));
    server.connection.write(Buffer.from('the reason'));
    server.connection.destroy();
    client.connection.write(Buffer.from('too late'));
    await until(() => client.closed);
    expect(client.received).toBe('the reason');
    expect(client.closeError).toMatchObject({ code: expect.stringMatching(/^(?:EPIPE|ECONNRESET)$/) });
    // With TLS the write can fail after the end of the data has arrived.
    if (kind !== 'TLS') expect(client.ended).toBe(false);
    expect(client.closeCount).toBe(1);
  });

  test('bytes arrive in both directions, from several writes and in order', async () => {
    const { client, server } = await connectedPair(address());
    client.connection.write(Buffer.from('one '));
    client.connection.write(Buffer.from('two'));
    server.connection.write(Buffer.from([0, 255, 13, 10]));
    await until(() => server.received.length === 7 && client.received.length === 4);
    expect(server.received).toBe('one two');
    expect(client.received).toBe('\x00\xff\r\n');
    client.connection.destroy();
    await until(() => client.closed && server.ended);
    server.connection.destroy();
    await until(() => server.closed);
  });

  test('nothing is buffered right after a write that the kernel accepted completely', async () => {
    const { client, server } = await connectedPair(address());
    client.connection.write(Buffer.alloc(4096));
    expect(client.connection.bufferedBytes).toBe(0);
    await until(() => server.received.length === 4096);
    expect(client.drainCount).toBe(0);
    client.connection.destroy();
    server.connection.destroy();
  });

  test('bytes that the kernel does not accept are buffered, and the owner is notified when they are sent', async () => {
    const { client, server } = await connectedPair(address());
    server.connection.pause();
    const piece = Buffer.alloc(1024 * 1024, 'x');
    let writtenBytes = 0;
    while (client.connection.bufferedBytes === 0) {
      client.connection.write(piece);
      writtenBytes += piece.length;
    }
    expect(client.drainCount).toBe(0);
    server.connection.resume();
    await until(() => client.drainCount > 0);
    expect(client.connection.bufferedBytes).toBe(0);
    await until(() => server.received.length === writtenBytes);
    expect(client.drainCount).toBe(1);
    client.connection.destroy();
    server.connection.destroy();
  });

  test('the progress of one large write shows before it is done', async () => {
    needs('posix');
    const { client, server } = await connectedPair(address());
    server.connection.pause();
    client.connection.write(Buffer.alloc(48 * 1024 * 1024));
    const beforeBytes = client.connection.drainedBytes!;
    const { handler } = server.connection;
    let receivedBytes = 0;
    handler.onData = ({ length }) => {
      receivedBytes += length;
      if (receivedBytes > 8 * 1024 * 1024) server.connection.pause();
    };
    server.connection.resume();
    await until(() => client.connection.drainedBytes! > beforeBytes + 1024 * 1024);
    expect(client.drainCount).toBe(0);
    client.connection.destroy();
    server.connection.destroy();
  });

  test('the owner is also notified after a small write that was buffered', async () => {
    const { client, server } = await connectedPair(address());
    server.connection.pause();
    while (client.connection.bufferedBytes === 0) client.connection.write(Buffer.alloc(256));
    expect(client.connection.bufferedBytes).toBeLessThanOrEqual(256);
    server.connection.resume();
    await until(() => client.drainCount === 1);
    client.connection.destroy();
    server.connection.destroy();
  });

  test('a connection stays writable after the peer has ended its direction', async () => {
    const { client, server } = await connectedPair(address());
    client.connection.write(Buffer.from('question'));
    client.connection.end();
    await until(() => server.ended);
    expect(server.received).toBe('question');
    expect(server.closed).toBe(false);
    server.connection.destroy();
  });

  test('end sends all buffered bytes first, and the owner only gets onClose afterwards', async () => {
    const { client, server } = await connectedPair(address());
    const bytes = Buffer.alloc(8 * 1024 * 1024, 'y');
    server.connection.write(bytes);
    server.connection.end();
    client.connection.write(Buffer.from('too late'));
    await until(() => client.ended);
    expect(client.received.length).toBe(bytes.length);
    await until(() => server.closed);
    expect(server.received).toBe('');
    expect(server.ended).toBe(false);
    expect(server.drainCount).toBe(0);
    client.connection.destroy();
  });

  test('a paused connection delivers nothing', async () => {
    const { client, server } = await connectedPair(address());
    server.connection.pause();
    client.connection.write(Buffer.from('held'));
    client.connection.end();
    await until(() => client.closed);
    expect(server.received).toBe('');
    expect(server.ended).toBe(false);
    server.connection.resume();
    await until(() => server.ended);
    expect(server.received).toBe('held');
    server.connection.destroy();
  });

  test('a connection can be paused within onData', async () => {
    const { client, server } = await connectedPair(address());
    server.onDataHook = () => server.connection.pause();
    const bytes = Buffer.alloc(1024 * 1024, 'z');
    client.connection.write(bytes);
    await until(() => server.received.length > 0);
    const afterFirst = server.received.length;
    await new Promise((resolve) => setImmediate(resolve));
    expect(server.received.length).toBe(afterFirst);
    server.onDataHook = null;
    server.connection.resume();
    await until(() => server.received.length === bytes.length);
    client.connection.destroy();
    server.connection.destroy();
  });

  test('onClose is called exactly once, however often the connection is closed', async () => {
    const { client, server } = await connectedPair(address());
    client.connection.end();
    client.connection.destroy();
    client.connection.reset();
    client.connection.destroy();
    client.connection.write(Buffer.from('ignored'));
    await until(() => client.closed && server.ended);
    server.connection.destroy();
    await until(() => server.closed);
    expect(client.closeCount).toBe(1);
    expect(server.closeCount).toBe(1);
    expect(client.closeError).toBeNull();
  });
});

describe('a TCP connection', () => {
  test('a connection has the addresses of both ends', async () => {
    needs('posix');
    const { client, server } = await connectedPair(ANY_PORT);
    expect(client.connection.isLocalSocket).toBe(false);
    expect(client.connection.remoteAddress).toBe('127.0.0.1');
    expect(client.connection.remotePort).toBe(server.connection.localPort);
    expect(client.connection.localPort).toBe(server.connection.remotePort);
    expect(client.connection.localAddress).toBe('127.0.0.1');
    expect(server.connection.descriptor).toBeGreaterThan(2);
    expect(server.connection.descriptor).not.toBe(client.connection.descriptor);
    client.connection.destroy();
    server.connection.destroy();
  });

  test('reset resets the connection', async () => {
    const { client, server } = await connectedPair(ANY_PORT);
    server.connection.reset();
    await until(() => client.closed && server.closed);
    expect((client.closeError as NodeJS.ErrnoException).code).toBe('ECONNRESET');
    expect(server.closeError).toBeNull();
    expect(server.closeCount).toBe(1);
  });

  test('reset drops the buffered bytes', async () => {
    const { client, server } = await connectedPair(ANY_PORT);
    client.connection.pause();
    let writtenBytes = 0;
    while (server.connection.bufferedBytes < 4 * 1024 * 1024) {
      server.connection.write(Buffer.alloc(1024 * 1024));
      writtenBytes += 1024 * 1024;
    }
    server.connection.reset();
    await until(() => server.closed);
    client.connection.resume();
    await until(() => client.closed || client.ended);
    expect(client.received.length).toBeLessThan(writtenBytes);
    client.connection.destroy();
  });

  test('a refused connection is reported in onClose', async () => {
    const { address } = await listen(ANY_PORT);
    listeners.pop()?.close();
    const client = connect(address);
    await until(() => client.closed);
    expect((client.closeError as NodeJS.ErrnoException).code).toBe('ECONNREFUSED');
    expect(client.connected).toBe(false);
  });

  test('the reason is reported when a name has several addresses and all refuse', async () => {
    const { address } = await listen(ANY_PORT);
    listeners.pop()?.close();
    // The second one is the first in the form of IPv6, because macOS has no other loopback address of IPv4.
    const addresses = [
      { address: '127.0.0.1', family: 4 },
      { address: '::ffff:127.0.0.1', family: 6 },
    ];
    const lookup = vi.spyOn(dns, 'lookup').mockImplementation(((...args: unknown[]) => {
      setImmediate(args.at(-1) as (error: null, found: typeof addresses) => void, null, addresses);
    }) as unknown as typeof dns.lookup);
    const client = connect({ host: 'localhost', port: (address as { port: number }).port });
    await until(() => client.closed);
    lookup.mockRestore();
    expect(client.closeError).toMatchObject({ code: 'ECONNREFUSED' });
    expect(client.closeError?.message).toMatch(/ECONNREFUSED 127\.0\.0\.1:\d+, .*::ffff:127\.0\.0\.1:\d+/);
  });

  test.each<Address>([{ host: '127.0.0.1', port: 70000 }, { path: '' }])(
    'invalid arguments are reported in onClose: %o',
    async (address) => {
      const client = connect(address);
      expect(client.closed).toBe(false);
      await until(() => client.closed);
      expect(client.closeError).toBeInstanceOf(Error);
    },
  );

  test('a connection uses the requested source address', async () => {
    needs('loopback-addresses');
    const { address, accepted } = await listen(ANY_PORT);
    const handler = new RecordingHandler();
    handler.connection = network.connect(address, { sourceAddress: '127.0.0.2' }, handler);
    await until(() => accepted.length === 1);
    expect(accepted[0]?.connection.remoteAddress).toBe('127.0.0.2');
    handler.connection.destroy();
    accepted[0]?.connection.destroy();
  });

  test('writes are queued until the connection is established', async () => {
    const { address, accepted } = await listen(ANY_PORT);
    const client = connect(address);
    client.connection.write(Buffer.from('early'));
    expect(client.connection.bufferedBytes).toBe(5);
    await until(() => accepted[0]?.received === 'early');
    expect(client.drainCount).toBe(1);
    client.connection.destroy();
    accepted[0]?.connection.destroy();
  });

  test('a plain client that closes its direction still gets the replies', async () => {
    const { address, accepted } = await listen(ANY_PORT);
    const port = 'port' in address ? address.port : 0;
    const client = netConnect({ port, host: '127.0.0.1', allowHalfOpen: true });
    let received = '';
    client.on('data', (chunk) => (received += chunk.toString('latin1')));
    client.end('last words');
    await until(() => accepted[0]?.ended === true);
    accepted[0]?.connection.write(Buffer.from('answer'));
    accepted[0]?.connection.end();
    await until(() => accepted[0]?.closed === true && client.destroyed);
    expect(received).toBe('answer');
  });
});

describe('listening', () => {
  test("an address in use is reported with the system's error code", async () => {
    const { address } = await listen(ANY_PORT);
    await expect(listen(address)).rejects.toMatchObject({ code: 'EADDRINUSE' });
  });

  test('a port out of range is reported', async () => {
    await expect(listen({ host: '127.0.0.1', port: 70000 })).rejects.toMatchObject({
      code: 'ERR_SOCKET_BAD_PORT',
    });
  });

  test('accepted connections stay open when listening stops', async () => {
    const { client, server } = await connectedPair(ANY_PORT);
    listeners.pop()?.close();
    client.connection.write(Buffer.from('still here'));
    await until(() => server.received === 'still here');
    client.connection.destroy();
    server.connection.destroy();
  });

  test('a Unix socket has the requested mode, and its file is removed when listening stops', async () => {
    needs('posix');
    const path = join(directory, 'mode.sock');
    await listen({ path }, { mode: 0o700 });
    expect(statSync(path).mode & 0o777).toBe(0o700);
    listeners.pop()?.close();
    expect(statSync(path, { throwIfNoEntry: false })).toBeUndefined();
  });

  test('the socket file of a dead server is replaced', async () => {
    needs('posix');
    const path = join(directory, 'stale.sock');
    const first = createServer();
    await new Promise<void>((resolve) => first.listen(path, resolve));
    const { accepted } = await listen({ path });
    const client = connect({ path });
    await until(() => accepted.length === 1);
    expect(accepted[0]?.connection.isLocalSocket).toBe(true);
    expect(accepted[0]?.connection.remoteAddress).toBe(path);
    expect(accepted[0]?.connection.remotePort).toBe(0);
    client.connection.destroy();
    accepted[0]?.connection.destroy();
    first.close();
  });

  test('any other file is replaced, as in Redis, and a directory is not', async () => {
    needs('posix');
    const path = join(directory, 'ordinary');
    writeFileSync(path, 'data');
    await listen({ path });
    expect(statSync(path).isSocket()).toBe(true);
    await expect(listen({ path: directory })).rejects.toMatchObject({ code: 'EADDRINUSE' });
    expect(statSync(directory).isDirectory()).toBe(true);
  });

  test('a socket path that the system would truncate is refused for listening and connecting', async () => {
    needs('posix');
    const path = join(directory, 'x'.repeat(120));
    const problem = /^unix socket path too long \([0-9]+\), must be under 10[48]$/;
    await expect(listen({ path })).rejects.toThrow(problem);
    const client = connect({ path });
    await until(() => client.closed);
    expect(client.closeError?.message).toMatch(problem);
  });
});

describe('resolving', () => {
  const resolve = (host: string): Promise<string> =>
    new Promise((done, fail) => {
      let returned = false;
      network.resolve(host, (error, address) => {
        if (!returned) fail(new Error('called back before it returned'));
        else if (error !== null) fail(error);
        else done(address);
      });
      returned = true;
    });

  test('numeric addresses are returned unchanged', async () => {
    expect(await resolve('10.1.2.3')).toBe('10.1.2.3');
    expect(await resolve('::1')).toBe('::1');
  });

  test('names are resolved', async () => {
    expect(['127.0.0.1', '::1']).toContain(await resolve('localhost'));
  });

  test('unknown names are reported', async () => {
    await expect(resolve('does-not-exist.invalid')).rejects.toBeInstanceOf(Error);
  });
});

test('keepalive sends three probes, a third of its time apart, as in Redis', async () => {
  const setKeepAlive = vi.spyOn(Socket.prototype, 'setKeepAlive');
  const { address } = await listen({ host: '127.0.0.1', port: 0 });
  const { connection } = connect(address);
  connection!.setKeepAlive(300);
  expect(setKeepAlive).toHaveBeenLastCalledWith(true, 300_000, 100_000, 3);
  setKeepAlive.mockRestore();
  connection!.destroy();
});
