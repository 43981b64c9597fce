/** The executables get their arguments as the shell gave them. */
import { execFile } from 'node:child_process';
import { cpSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { GuideProject, ROOT } from '../support/documentation.js';

const project = new GuideProject();
const { bin } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')) as { bin: object };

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

test('after an installation on Windows, the first lines name Node with its flags', () => {
  const directory = join(project.directory, 'bin');
  cpSync(join(ROOT, 'bin'), directory, { recursive: true });
  const { startWithoutSh } = createRequire(import.meta.url)('../../bin/windows-first-lines.js') as {
    startWithoutSh: (directory: string) => void;
  };
  startWithoutSh(directory);
  for (const name of Object.keys(bin)) {
    const [first, ...rest] = readFileSync(join(directory, name), 'utf8').split('\n');
    expect(first).toMatch(/^#!\/usr\/bin\/env -S node( --[\w=-]+)* --$/);
    expect(first!.includes('--max-old-space-size')).toBe(name === 'vedette-server');
    expect(rest).toEqual(
      readFileSync(join(ROOT, 'bin', name), 'utf8')
        .split('\n')
        .slice(1),
    );
  }
});
