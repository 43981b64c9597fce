import { once } from 'node:events';
import { connect, createServer, type AddressInfo } from 'node:net';
import { expect, it } from 'vitest';
import type { SocketInternals } from '../../../../src/base/platform/node/connection.js';
import { readDirectly } from '../../../../src/base/platform/node/direct-reads.js';

it.each([true, false])(
  'a read is delivered once, and the end reaches Node; the reader takes it: %s',
  async (takes) => {
    const server = createServer((peer) => peer.end('hello')).listen(0, '127.0.0.1');
    await once(server, 'listening');
    const buffer = Buffer.alloc(16);
    const received = { reader: '', node: '' };
    const receive = (receiver: keyof typeof received, sizeBytes: number): true => {
      received[receiver] += buffer.toString('latin1', 0, sizeBytes);
      return true;
    };
    const { port } = server.address() as AddressInfo;
    const socket = connect({
      host: '127.0.0.1',
      port,
      onread: { buffer, callback: (size) => receive('node', size) },
    });
    readDirectly((socket as SocketInternals)._handle!, {
      takeRead: (size) => takes && receive('reader', size),
    });
    await once(socket, 'end');
    server.close();
    expect(received).toEqual(takes ? { reader: 'hello', node: '' } : { reader: '', node: 'hello' });
  },
);
