/** A server whose `dir` is a small tmpfs. It runs in a user namespace of Linux, because it may mount there without root. */
import { cpSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { programOf } from '../../../dist/apps/topologies/programs.js';

const quoted = (word) => `'${word.replaceAll("'", String.raw`'\''`)}'`;

/** Returns the server, and `copyFiles`, which brings its files to the census, because the volume ends with the process. */
export async function startOnSmallVolume(deployment, sizeBytes, lines) {
  const [volume, script] = ['volume', 'on-volume'].map((name) => join(deployment.pool.directory, name));
  mkdirSync(volume);
  const mountAndRun = `mount -t tmpfs -o size=${sizeBytes} volume "$0" && exec "$@"`;
  const words = [mountAndRun, volume, programOf(deployment.column.servers, 'server')].map(quoted).join(' ');
  writeFileSync(script, `#!/bin/sh\nexec unshare --map-root-user --mount sh -c ${words} "$@"\n`, {
    mode: 0o755,
  });
  const log = `logfile "${join(deployment.pool.directory, 'on-volume.log')}"`;
  const server = await deployment.startServer([...lines, `dir "${volume}"`, log], undefined, {
    server: script,
  });
  const copyFiles = () => {
    // The server is paused, because it could rename a file during the copy.
    server.pause();
    cpSync(`/proc/${server.pid}/root${volume}`, server.directory, { recursive: true });
    server.resume();
    cpSync(join(deployment.pool.directory, 'on-volume.log'), server.logFile);
  };
  return { server, copyFiles };
}
