/**
 * Lets this process exit although it has clients that are connected to a server inside it. An application that was tested with a mock often
 * never closes its client, and the open socket would keep the test runner alive.
 */
import { subscribe } from 'node:diagnostics_channel';
import type { Socket } from 'node:net';
import { NodeTimers } from './timers.js';

/** The time for the system to deliver a request on the loopback interface. */
const DELIVERY_MS = 10;

/** From now on, connections of this process to the port keep it alive only while they carry data. */
export function moveClientsToBackground(port: number): void {
  const sockets = new Set<Socket>();
  subscribe('net.client.socket', (message) => {
    const { socket } = message as { readonly socket: Socket };
    socket.once('connect', () => {
      if (socket.remotePort !== port) return;
      sockets.add(socket.unref());
      socket.once('close', () => sockets.delete(socket));
    });
  });

  // During a test the runner's timeout keeps the process alive, but nothing does while a module awaits a reply at load time.
  const timers = new NodeTimers();
  let knownBytes = 0;
  process.on('beforeExit', () => {
    let bytes = 0;
    for (const socket of sockets) bytes += socket.bytesWritten + socket.bytesRead;
    if (bytes === knownBytes) return;
    knownBytes = bytes;
    // The server reads the request in one turn, and the client reads the reply in the next one.
    timers.after(DELIVERY_MS, () => timers.endOfTurn(() => timers.endOfTurn(() => undefined)));
  });
}
