/** The executables get their arguments as the shell gave them. */
// Suite: short
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { promisify } from 'node:util';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { GuideProject, ROOT } from '../support/documentation.js';

const project = new GuideProject();
const { bin, scripts } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')) as {
  bin: object;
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
    ${cli} -a ${bytes} -- MSET empty '' ${bytes} "$(printf 'é\357\277\275\303')" option --env-file=none
    ${cli} -u redis://%ff%e9@ --no-raw --quoted-input MGET '"\xff\xe9"' option`);
    expect(said).toBe('OK\n1) "\\xc3\\xa9\\xef\\xbf\\xbd\\xc3"\n2) "--env-file=none"\n');
  },
);

/** The other executables need no flags of Node. */
const SCRIPTS_FOR_SH = ['vedette-server'];

test.each(SCRIPTS_FOR_SH)('%s gets --env-file, and Node does not', async (name) => {
  const said = await shell(`${name} --help --env-file none 2>&1 || true`);
  expect(said).toMatch(/usage/i);
});

// Package managers on Windows make a command that runs the program of the first line. Yarn 1 reads no `env -S` there.
test('the other executables name only Node in their first line, and the package has no install script', () => {
  for (const name of Object.keys(bin).filter((each) => !SCRIPTS_FOR_SH.includes(each))) {
    expect(readFileSync(join(ROOT, 'bin', name), 'utf8')).toMatch(/^#!\/usr\/bin\/env node\n/);
  }
  expect(Object.keys(scripts).filter((name) => /^(pre|post)?install$/.test(name))).toEqual([]);
});

test('`vedette server` and `vedette cli` work without sh, and the server ends at SIGTERM', async () => {
  const vedette = join(ROOT, 'bin', 'vedette');
  const options = { cwd: project.directory, env: { PATH: '' } };
  const server = spawn(
    process.execPath,
    [vedette, 'server', '--port', '0', '--unixsocket', 'w', '--save', ''],
    options,
  );
  const ended = once(server, 'exit');
  onTestFinished(async () => {
    server.kill();
    expect(await ended).toEqual([0, null]);
  });
  for await (const line of createInterface(server.stdout)) if (/ready to accept/i.test(line)) break;
  server.stdout.resume();
  const cli = (...args: string[]) =>
    promisify(execFile)(process.execPath, [vedette, 'cli', '-s', 'w', ...args], options);
  expect((await cli('ECHO', '--help')).stdout).toBe('--help\n');
  await expect(cli('-e', 'NONSENSE')).rejects.toMatchObject({ code: 1 });
});
