/** The end of a connection whose peer may still be writing. */
import { once } from 'node:events';
import { connect } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { createNodePlatform } from '../../../../../src/base/platform/node/index.js';
import type { Listener } from '../../../../../src/base/platform/platform.js';
import { freePort } from '../../../../support/ports.js';

/** A client that has got the end of a server's output, and has not closed its own side. */
async function endedClient(graceMs: number) {
  const address = { host: '127.0.0.1', port: await freePort() };
  const ignore = (): void => undefined;
  let onClose = (_error: Error | null): void => undefined;
  const closed = new Promise((resolve) => (onClose = resolve));
  const listener = await new Promise<Listener>((resolve, reject) =>
    createNodePlatform().network.listen(
      address,
      {},
      (connection) => {
        connection.handler = { onConnect: ignore, onData: ignore, onDrain: ignore, onEnd: ignore, onClose };
        connection.end(graceMs);
      },
      (error, made) => (made === null ? reject(error) : resolve(made)),
    ),
  );
  const socket = connect({ ...address, allowHalfOpen: true }).resume();
  onTestFinished(() => {
    socket.destroy();
    listener.close();
  });
  await once(socket, 'end');
  return { socket, closed };
}

test('a peer that writes within the grace gets no reset', async () => {
  const { socket, closed } = await endedClient(600_000);
  socket.end(Buffer.alloc(20_000_000));
  expect(await once(socket, 'close')).toEqual([false]);
  expect(await closed).toBeNull();
});

test('a peer that never closes its side is closed after the grace', async () => {
  const { closed } = await endedClient(10);
  expect(await closed).toBeNull();
});
