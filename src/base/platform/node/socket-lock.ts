/**
 * A lock that needs only Node. Each process listens on its own socket in the directory, and then probes the sockets of the others. So of
 * two processes the later one always finds the earlier one. The kernel closes a socket when its process exits, and a copy of its file leads
 * to no process. It works between containers, but not between machines.
 */
import { spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { chmodSync, closeSync, openSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { createServer } from 'node:net';
import { basename, dirname, join } from 'node:path';
import { isSystemError } from '../system-errors.js';

/** The lowest limit of all systems for the path of a socket. */
const MAX_PATH_BYTES = 103;
/** The socket is open to everyone, because the directory's permissions decide who may probe it. */
const SOCKET_MODE = 0o666;
/**
 * A script that prints the sockets on which nobody listens. It runs as a child process, because Node cannot connect synchronously. With
 * `-e` Node's modules are globals.
 */
const PROBE = `for (const name of process.argv.slice(1)) {
  const link = net.connect({ path: name }, () => link.destroy());
  link.on('error', ({ code }) => ['ECONNREFUSED', 'ENOENT'].includes(code) && console.log(name));
}`;

export interface LockSocket {
  readonly name: string;
  release(): void;
}

/** Listens on a socket next to a lock file until this process exits. Returns null if the directory does not support sockets. */
export function listenOnLockSocket(lockPath: string): LockSocket | null {
  const directory = dirname(lockPath);
  const name = `${basename(lockPath)}.${randomBytes(6).toString('hex')}`;
  const [path, earlyName] = [join(directory, name), `.${name}`];
  // Errors are ignored: a failure to listen shows in `listening`, and a peer that cannot be accepted has still seen the lock.
  const server = createServer((peer) => peer.destroy()).on('error', () => undefined);
  let descriptor: number | null = null;
  try {
    const early = join(directory, earlyName);
    if (Buffer.byteLength(early) > MAX_PATH_BYTES) descriptor = openSync(directory, 'r');
    server.listen({
      path: descriptor === null ? early : `/proc/self/fd/${descriptor}/${earlyName}`,
      exclusive: true,
    });
    if (!server.listening) return null;
    chmodSync(early, SOCKET_MODE);
    // Between bind and listen a socket looks dead, so it gets its final name only now.
    renameSync(early, path);
  } catch (error) {
    if (!isSystemError(error)) throw error;
    server.close();
    return null;
  } finally {
    if (descriptor !== null) closeSync(descriptor);
  }
  const remove = (): void => removeIfPossible(path);
  server.unref();
  process.on('exit', remove);
  const release = (): void => {
    process.off('exit', remove);
    remove();
    server.close();
  };
  return { name, release };
}

/** Whether another process listens beside the lock file. Removes the sockets of processes that have ended. */
export function hasOtherListener(lockPath: string, localSocket: LockSocket | null): boolean {
  const directory = dirname(lockPath);
  const names = socketsIn(directory).filter(
    (name) => name.startsWith(`${basename(lockPath)}.`) && name !== localSocket?.name,
  );
  if (names.length === 0) return false;
  const { status, stdout } = spawnSync(process.execPath, ['-e', PROBE, ...names], {
    cwd: directory,
    env: { ...process.env, NODE_OPTIONS: '' },
    encoding: 'utf8',
  });
  const dead = status === 0 ? names.filter((name) => stdout.split('\n').includes(name)) : [];
  for (const name of dead) removeIfPossible(join(directory, name));
  return dead.length < names.length;
}

/** Returns no sockets if the directory cannot be read. The next code that uses the directory reports that error. */
function socketsIn(directory: string): string[] {
  try {
    return readdirSync(directory, { withFileTypes: true }).flatMap((entry) =>
      entry.isSocket() ? entry.name : [],
    );
  } catch (error) {
    if (!isSystemError(error)) throw error;
    return [];
  }
}

/** A dead socket or a released file locks nothing, so it may stay on a disk that has become read-only. */
export function removeIfPossible(path: string): void {
  try {
    rmSync(path, { force: true });
  } catch (error) {
    if (!isSystemError(error)) throw error;
  }
}
