/**
 * Makes a socket read everything that the peer has sent before a failed write closes the connection.
 *
 * A server that refuses a client sends the reason and closes the connection. If the client writes at that time, the write fails and
 * net.Socket destroys itself immediately. The reason would then be lost, although the system has received it.
 */
import type { Socket } from 'node:net';

/** The errors of a write to a peer that has closed. */
const PEER_IS_GONE: ReadonlySet<string | undefined> = new Set(['EPIPE', 'ECONNRESET']);

type WriteCallback = (error?: Error | null) => void;

export function readToTheEnd<Kind extends Socket>(socket: Kind): Kind {
  // The stream always passes the same callback.
  let streamCallback: WriteCallback | null = null;
  let wrappedCallback: WriteCallback = () => undefined;
  const delaying = (callback: WriteCallback): WriteCallback => {
    if (callback === streamCallback) return wrappedCallback;
    streamCallback = callback;
    wrappedCallback = (error) => {
      const isGone = PEER_IS_GONE.has((error as NodeJS.ErrnoException | null | undefined)?.code);
      // Called before the owner's `end` listeners, so that the owner gets the error instead of the end.
      if (isGone && !socket.readableEnded) socket.prependOnceListener('end', () => callback(error));
      else callback(error);
    };
    return wrappedCallback;
  };
  const write = socket._write;
  const writev = socket._writev!;
  socket._write = (chunk, encoding, callback) => write.call(socket, chunk, encoding, delaying(callback));
  socket._writev = (chunks, callback) => writev.call(socket, chunks, delaying(callback));
  return socket;
}
