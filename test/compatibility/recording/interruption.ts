/** Kills a `vedette` command just before it sends a given request, so that a record shows an exact point of a procedure. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import { Socket } from 'node:net';
import { fileURLToPath } from 'node:url';

const VEDETTE = fileURLToPath(new URL('../../../bin/vedette', import.meta.url));
const VARIABLE = 'KILL_AT_REQUEST';
const STDERR = 2;

/** Fails if the command ends before its `count`th request that matches the pattern. */
export async function runUntilRequest(
  args: readonly string[],
  environment: NodeJS.ProcessEnv,
  pattern: RegExp,
  count = 1,
): Promise<void> {
  const env = { ...process.env, ...environment, [VARIABLE]: JSON.stringify([pattern.source, count]) };
  const child = spawn(process.execPath, ['--import', import.meta.url, VEDETTE, ...args], { env });
  let output = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (output += String(chunk)));
  const [, signal] = await once(child, 'close');
  if (signal !== 'SIGKILL') throw new Error(`vedette ${args.join(' ')} did not send ${pattern}:\n${output}`);
}

// The command loads this module too.
if (process.env[VARIABLE] !== undefined) {
  const [source, count] = JSON.parse(process.env[VARIABLE]) as [string, number];
  let matchCount = 0;
  const beforeWrite = (descriptor: number, data: unknown): void => {
    if (descriptor > STDERR && new RegExp(source).test(String(data)) && ++matchCount === count)
      process.kill(process.pid, 'SIGKILL');
  };
  const [{ write }, { writeSync }] = [Socket.prototype, fs];
  Socket.prototype.write = function (this: Socket & { readonly fd?: number }, ...args: unknown[]) {
    beforeWrite(this.fd ?? Infinity, args[0]);
    return Reflect.apply(write, this, args) as boolean;
  };
  // A connection first tries to write to its descriptor.
  fs.writeSync = (...args: unknown[]) => {
    const [descriptor, data, start, length] = args as [number, Buffer, number, number?];
    beforeWrite(descriptor, length === undefined ? data : data.subarray(start, start + length));
    return Reflect.apply(writeSync, fs, args) as number;
  };
}
