/** The names of local sockets: paths of Unix sockets, and named pipes on Windows. */
import { createHash } from 'node:crypto';
import { win32 } from 'node:path';

/** The size of the path in the system's structure for a Unix socket, including the zero byte at the end. */
const PATH_BYTES = process.platform === 'linux' ? 108 : 104;
const PIPE_NAME = /^[\\/]{2}[.?][\\/]pipe[\\/]/i;

/** Whether a local socket is a file, which has a mode and stays when its process is killed. */
export function areSocketsFiles(): boolean {
  return process.platform !== 'win32';
}

/**
 * The name under which the system knows the local socket of a path. On Windows that is a pipe, whose name is the same for
 * all spellings of the path.
 * @throws {Error} with Redis's text for a path that is too long, because libuv would truncate it
 */
export function socketName(path: string): string {
  if (!areSocketsFiles()) {
    if (PIPE_NAME.test(path)) return path;
    const digest = createHash('sha256').update(win32.resolve(path).toLowerCase()).digest('hex');
    return `\\\\.\\pipe\\vedette-${digest}`;
  }
  const length = Buffer.byteLength(path);
  if (length < PATH_BYTES) return path;
  throw new Error(`unix socket path too long (${length}), must be under ${PATH_BYTES}`);
}
