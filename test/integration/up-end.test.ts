/** `vedette up` leaves no process and no temporary file, however it ends. */
import { spawn, type ChildProcess } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { waitUntil } from '../../src/apps/topologies/wait.js';
import { createNodePlatform } from '../../src/base/platform/node/index.js';
import { freeFirstPort } from '../support/ports.js';
import { needs, needsEngines } from '../support/programs.js';

const ROOT = resolve(import.meta.dirname, '../..');
const LIMIT_MS = 60_000;
const SMALL = ['--replicas', '1', '--sentinels', '1'];
const platform = createNodePlatform();

let temporary = '';
beforeEach(() => (temporary = mkdtempSync(join(tmpdir(), 'vedette-end-'))));
afterEach(() => rmSync(temporary, { recursive: true, force: true }));

/** Starts the program in a session of its own. Its temporary directory identifies all its processes. */
function start(program: string, ...args: readonly string[]): ChildProcess & { output: string } {
  const child = Object.assign(
    spawn(program, args, {
      cwd: ROOT,
      detached: true,
      // npm would leave its own cache there.
      env: { ...process.env, TMPDIR: temporary, NODE_DISABLE_COMPILE_CACHE: '1' },
      stdio: ['pipe', 'pipe', 'inherit'],
    }),
    { output: '' },
  );
  child.stdout!.on('data', (chunk) => (child.output += String(chunk)));
  return child;
}

async function says(child: { output: string }, pattern: RegExp): Promise<void> {
  const condition = (): string | null => (pattern.test(child.output) ? null : child.output);
  await waitUntil(platform, LIMIT_MS, () => Promise.resolve(condition()));
}

/** The command lines of the processes with this temporary directory in their environment. */
function left(): string[] {
  return readdirSync('/proc').flatMap((id) => {
    if (!/^\d+$/.test(id)) return [];
    try {
      const environment = readFileSync(`/proc/${id}/environ`, 'latin1');
      const commandLine = readFileSync(`/proc/${id}/cmdline`, 'latin1').replaceAll('\0', ' ');
      return environment.includes(`TMPDIR=${temporary}`) ? [commandLine] : [];
    } catch {
      // The process has just ended, or belongs to another user.
      return [];
    }
  });
}

async function nothingIsLeft(): Promise<void> {
  await waitUntil(platform, LIMIT_MS, () => {
    const all = [...left(), ...readdirSync(temporary)];
    return Promise.resolve(all.length === 0 ? null : all.join('\n'));
  });
}

// The processes are found by their environment, which only Linux shows.
describe.skipIf(process.platform !== 'linux')('no process and no file is left', () => {
  test.each(['SIGTERM', 'SIGHUP', 'SIGKILL'] as const)('after %s to npm', async (signal) => {
    const port = await freeFirstPort(2, 20_000);
    const npm = start('npm', 'start', '--', ...SMALL, '--port', String(port));
    await says(npm, /new Redis\(/);
    expect(left().length).toBeGreaterThan(4);
    npm.kill(signal);
    await nothingIsLeft();
  });

  test.each(['vedette', 'stock'])('after SIGKILL to vedette up with %s servers', async (engine) => {
    needsEngines(engine);
    const port = await freeFirstPort(3, 10_000);
    const flags = ['--engine', engine, '--replicas', '0', '--port', String(port)];
    const vedette = start('bin/vedette', 'up', 'cluster', ...flags);
    await says(vedette, /new Redis/);
    vedette.kill('SIGKILL');
    await nothingIsLeft();
  });

  test('after SIGKILL at any moment of the start', async () => {
    needs('redis');
    const port = await freeFirstPort(3, 10_000);
    const flags = ['--engine', 'stock', '--replicas', '0', '--port', String(port)];
    for (let delayMs = 0; delayMs < 100; delayMs += 20) {
      const vedette = start('bin/vedette', 'up', 'cluster', ...flags);
      await says(vedette, /Starting/);
      await new Promise((done) => setTimeout(done, delayMs));
      vedette.kill('SIGKILL');
      await nothingIsLeft();
    }
  });

  test('after SIGKILL while the command of --exec runs', async () => {
    const port = await freeFirstPort(1, 20_000);
    const command = 'echo running; sleep 1000; echo over';
    const flags = ['--replicas', '0', '--sentinels', '1', '--port', String(port), '--exec', command];
    const vedette = start('bin/vedette', 'up', 'sentinel', ...flags);
    await says(vedette, /running/);
    vedette.kill('SIGKILL');
    await nothingIsLeft();
  });

  test('after the terminal was closed', async () => {
    needs('script');
    const port = await freeFirstPort(2, 20_000);
    // script(1) creates a terminal, which closes when script is killed.
    const command = `npm start -- ${SMALL.join(' ')} --port ${port}`;
    const terminal = start('script', '-qefc', command, '/dev/null');
    await says(terminal, /q quit/);
    terminal.kill('SIGKILL');
    await nothingIsLeft();
  });

  test('after SIGTERM to a vedette up that a script started in the background', async () => {
    const port = await freeFirstPort(1, 20_000);
    const flags = `--replicas 0 --sentinels 1 --port ${port}`;
    const npm = start('npm', 'exec', '-c', `node bin/vedette up sentinel ${flags} --json & echo $!`);
    const ended = new Promise((done) => npm.once('exit', done));
    await says(npm, /^\d+$/m);
    const pid = Number(/^\d+$/m.exec(npm.output)![0]);
    await ended;
    await says(npm, /"ready"/);
    // Longer than `vedette up` needs to notice the end of npm.
    await new Promise((done) => setTimeout(done, 1000));
    process.kill(pid, 'SIGTERM');
    await nothingIsLeft();
  });
});

test('SIGTERM also ends the children of the command of --exec', async () => {
  const command = `${process.execPath} -e 'console.log("begun"); setInterval(() => {}, 1000)'; true`;
  const up = start(
    process.execPath,
    'bin/vedette',
    'up',
    'sentinel',
    '--port',
    '0',
    ...SMALL,
    '--exec',
    command,
  );
  await says(up, /begun/);
  up.kill('SIGTERM');
  await nothingIsLeft();
  expect(left()).toEqual([]);
});
