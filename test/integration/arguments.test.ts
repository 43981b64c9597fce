/** The executables get their arguments as the shell gave them. */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, describe, expect, onTestFinished, test } from 'vitest';
import { startedProgram } from '../../src/base/platform/node/node-script-launcher.js';
import { GuideProject, ROOT } from '../support/documentation.js';
import { needs, npmModulePath } from '../support/programs.js';

const PATIENCE = { timeout: 50_000, interval: 200 };

const project = new GuideProject();
const { bin, scripts } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')) as {
  bin: Record<string, string>;
  scripts: object;
};

afterAll(() => project.remove());

async function shell(script: string): Promise<string> {
  const options = { cwd: project.directory, env: project.environment(), encoding: 'latin1' } as const;
  return (await promisify(execFile)('sh', ['-ec', script], options)).stdout;
}

// Only Linux keeps the original bytes of a process's arguments.
test.runIf(process.platform === 'linux')(
  'bytes that are not UTF-8 reach a background server and its dataset',
  async () => {
    const bytes = String.raw`"$(printf '\377\351')"`;
    await shell(
      `vedette-server --port 0 --unixsocket s --save '' --daemonize yes --pidfile pid --requirepass ${bytes}`,
    );
    onTestFinished(() => void process.kill(Number(readFileSync(join(project.directory, 'pid'), 'utf8'))));
    const cli = 'vedette-cli -s s --no-auth-warning';
    const said = await shell(String.raw`
    ${cli} -a ${bytes} MSET empty '' ${bytes} "$(printf 'é\357\277\275\303')" option --env-file=none
    ${cli} -u redis://%ff%e9@ --no-raw --quoted-input MGET '"\xff\xe9"' option`);
    expect(said).toBe('OK\n1) "\\xc3\\xa9\\xef\\xbf\\xbd\\xc3"\n2) "--env-file=none"\n');
  },
);

test.each(Object.keys(bin))('%s gets --env-file, and Node does not', async (name) => {
  const said = await shell(`${name} --help --env-file none 2>&1 || true`);
  expect(said).toMatch(/usage/i);
});

test('the package has no install script', () => {
  expect(Object.keys(scripts).filter((name) => /^(pre|post)?install$/.test(name))).toEqual([]);
});

describe('the commands that package managers install', () => {
  test.each(Object.entries(bin))("npm's shims for Windows start %s with Node", async (name, path) => {
    needs('cmd-shim', 'shell-tools');
    const makeShims = createRequire(import.meta.url)(npmModulePath('cmd-shim')!) as (
      target: string,
      shim: string,
    ) => Promise<void>;
    const shim = join(project.directory, 'shims', name);
    await makeShims(join(ROOT, path), shim);
    expect(readFileSync(`${shim}.cmd`, 'utf8')).toContain('SET "_prog=node"');
    expect(readFileSync(`${shim}.ps1`, 'utf8')).toContain('& "node$exe"');
    // Yarn 1 reads no `env -S`.
    expect(readFileSync(join(ROOT, path), 'utf8')).toMatch(/^#!\/usr\/bin\/env node\n/);
    expect(await shell(`shims/${name} --help 2>&1 || true`)).toMatch(/usage/i);
  });

  const FLAGS = startedProgram(join(ROOT, 'bin', 'vedette-server'), []).args.slice(0, -2);

  /** Starts the server's entry on a Node. Returns the pid that was started, and what each process of the server has noted. */
  async function startEntry(node: string, args: string) {
    const directory = mkdtempSync(join(project.directory, 'entry-'));
    writeFileSync(
      join(directory, 'note.cjs'),
      `const { heap_size_limit } = require('v8').getHeapStatistics();
       const note = { pid: process.pid, flags: [...process.execArgv], hasLargeHeap: heap_size_limit > 2 ** 35 };
       require('fs').appendFileSync('${directory}/notes', JSON.stringify(note) + '\\n');`,
    );
    const entry = join(ROOT, bin['vedette-server']!);
    const line = `exec '${node}' '${entry}' --port 0 --unixsocket s --save '' --logfile log ${args}`;
    const env = { PATH: process.env.PATH, NODE_OPTIONS: `--require ${directory}/note.cjs` };
    const child = spawn('sh', ['-c', line], { cwd: directory, env, stdio: 'ignore' });
    const ended = once(child, 'exit');
    const cli = (words: string) => shell(`cd ${directory}; vedette-cli -s s ${words} 2>&1 || true`);
    onTestFinished(async () => {
      await cli('SHUTDOWN');
      child.kill();
      await ended;
      await expect.poll(() => existsSync(join(directory, 's')), PATIENCE).toBe(false);
    });
    await expect.poll(() => cli('PING'), PATIENCE).toBe('PONG\n');
    const pid = Number(/process_id:(\d+)/.exec(await cli('INFO server'))![1]);
    const notes = readFileSync(join(directory, 'notes'), 'utf8')
      .trim()
      .split('\n')
      .map((note) => JSON.parse(note) as { pid: number });
    return { isStartedProcess: pid === child.pid, note: notes.findLast((each) => each.pid === pid), cli };
  }

  test("the server gets V8's flags under the same pid", async () => {
    expect(await startEntry(process.execPath, '')).toMatchObject({
      isStartedProcess: true,
      note: { flags: FLAGS, hasLargeHeap: true },
    });
  });

  test('the server keeps its process for an argument that is not UTF-8', async () => {
    const { cli } = await startEntry(process.execPath, String.raw`--masterauth "$(printf '\377')"`);
    expect(await cli('--no-raw CONFIG GET masterauth')).toContain(String.raw`"\xff"`);
  });

  test('a background server gets the flags', async () => {
    expect(await startEntry(process.execPath, '--daemonize yes --pidfile pid')).toMatchObject({
      isStartedProcess: false,
      note: { flags: FLAGS, hasLargeHeap: true },
    });
  });
});
