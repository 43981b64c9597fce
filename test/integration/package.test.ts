/** The package from `npm pack` works after its installation: every executable, and the library. */
import { execFile, spawn } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, realpathSync, symlinkSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { waitUntil } from '../../src/topologies/wait.js';
import { createNodePlatform } from '../../src/platform/node/index.js';
import { shellBlocks } from '../support/documentation.js';
import { InstalledPackage } from '../support/installed-package.js';
import { needs, pathOf } from '../support/programs.js';
import { freePort } from '../support/ports.js';

const run = promisify(execFile);
const MODULES = resolve(import.meta.dirname, '../../node_modules');
const LIMIT_MS = 120_000;
const platform = createNodePlatform();
let installed: InstalledPackage;

beforeAll(() => {
  installed = new InstalledPackage();
});
afterAll(() => installed.remove());

test('the package contains the samples and guides, but no code that V8 compiled', async () => {
  for (const path of ['conf/redis.conf', 'conf/sentinel.conf', 'docs/sentinel.md', 'README.md', 'LICENSE']) {
    expect(existsSync(join(installed.directory, path)), path).toBe(true);
  }
  const { stdout } = await run('npm', ['pack', '--ignore-scripts', '--dry-run', '--json'], {
    cwd: resolve(MODULES, '..'),
    maxBuffer: 2 ** 26,
  });
  expect(stdout).toContain('dist/bundles/server.cjs');
  expect(stdout).not.toContain('.cache"');
});

test('README.md installs the file that `npm pack` makes', () => {
  const commands = shellBlocks('README.md')[1]!;
  const names = new Set(commands.match(/vedette-\d\S*\.tgz/g));
  expect([...names].map((name) => existsSync(join(installed.project, name)))).toEqual([true]);
});

const PROGRAMS = ['vedette', 'vedette-server', 'vedette-sentinel', 'vedette-cli'];

describe('the executables', () => {
  test.each(PROGRAMS)('%s prints its version', async (name) => {
    expect((await run(installed.bin(name), ['--version'])).stdout).toMatch(/\d+\.\d+\.\d+/);
    expect((await run(process.execPath, [installed.bin(name), '--version'])).stdout).toMatch(/\d+\.\d+\.\d+/);
  });

  test('the client reaches the server', async () => {
    const port = await freePort();
    const server = spawn(installed.bin('vedette-server'), ['--port', String(port), '--save', ''], {
      cwd: installed.project,
      stdio: 'ignore',
    });
    try {
      const cli = (...args: string[]) => run(installed.bin('vedette-cli'), ['-p', String(port), ...args]);
      await waitUntil(platform, 20_000, async () => {
        try {
          return (await cli('SET', 'k', 'v')).stdout.trim() === 'OK' ? null : 'no OK';
        } catch (error) {
          return String(error);
        }
      });
      expect((await cli('GET', 'k')).stdout).toBe('v\n');
    } finally {
      server.kill('SIGKILL');
    }
  });

  test('start with the env and sh of BusyBox', async () => {
    needs('busybox');
    const tools = join(installed.project, 'busybox');
    mkdirSync(tools);
    for (const name of ['env', 'sh']) symlinkSync(pathOf('busybox')!, join(tools, name));
    symlinkSync(process.execPath, join(tools, 'node'));
    for (const name of [...PROGRAMS, 'vedette-check-rdb', 'vedette-check-aof']) {
      const path = realpathSync(installed.bin(name));
      const [firstLine] = readFileSync(path, 'latin1').split('\n');
      // The kernel passes everything behind the interpreter as one argument.
      const argument = /^#!\/usr\/bin\/env (.+)$/.exec(firstLine!)![1]!;
      const options = { env: { PATH: tools } };
      const { stdout } = await run(join(tools, 'env'), [argument, path, '--version'], options).catch(
        // The checkers have no --version and print their usage.
        (error: { stdout: string }) => error,
      );
      expect(stdout, name).toMatch(/\d+\.\d+\.\d+|Usage/);
    }
  });
});

describe('the library', () => {
  test('has the same exports for import and require', async () => {
    const path = installed.write(
      'both.mjs',
      `import { createRequire } from 'node:module';
       import * as imported from 'vedette';
       const required = createRequire(import.meta.url)('vedette');
       const names = Object.keys(required);
       console.log(names.length > 5 && names.every((name) => imported[name] === required[name]));`,
    );
    expect((await run(process.execPath, [path])).stdout).toBe('true\n');
  });

  test('works in plain Jest, and with ts-jest', { timeout: LIMIT_MS }, async () => {
    const body = `test('a server', async () => {
      const server = await startServer();
      expect(await server.call('PING')).toBe('PONG');
      await server.stop();
    });`;
    installed.link('jest', 'ts-jest', 'typescript', '@types/node', '@jest/globals');
    installed.write('plain.test.js', `const { startServer } = require('vedette');\n${body}`);
    installed.write(
      'typed.test.ts',
      `import { expect, test } from '@jest/globals';\nimport { startServer } from 'vedette';\n${body}`,
    );
    installed.write('tsconfig.json', JSON.stringify({ compilerOptions: { ...STRICT, module: 'node16' } }));
    installed.write('jest.config.json', JSON.stringify({ transform: { '\\.ts$': 'ts-jest' } }));
    const jest = join(MODULES, 'jest', 'bin', 'jest.js');
    const { stderr } = await run(process.execPath, [jest], {
      cwd: installed.project,
      env: installed.environment(),
    });
    expect(stderr).toMatch(/Tests: +2 passed/);
  });

  test.each([
    ['node', ['program.ts'], { module: 'commonjs', moduleResolution: 'node10', ignoreDeprecations: '6.0' }],
    ['node16', ['required.cts', 'imported.mts'], { module: 'node16' }],
    ['bundler', ['program.ts'], { module: 'esnext', moduleResolution: 'bundler' }],
  ])('has its types with moduleResolution %s', { timeout: LIMIT_MS }, async (_name, files, options) => {
    for (const file of files) installed.write(file, TYPED_PROGRAM);
    const compilerOptions = { ...STRICT, ...options, noEmit: true, typeRoots: [join(MODULES, '@types')] };
    const project = installed.write('types.json', JSON.stringify({ compilerOptions, files }));
    const compiler = join(MODULES, 'typescript', 'bin', 'tsc');
    const { stdout } = await run(process.execPath, [compiler, '-p', project]).catch(
      (error: { stdout: string }) => error,
    );
    expect(stdout).toBe('');
  });
});

const STRICT = { strict: true, target: 'es2022', lib: ['es2022'], types: ['node'], skipLibCheck: false };

const TYPED_PROGRAM = `
import { MasterDiscovery, startServer, type StartedServer } from 'vedette';
import { needs, pathOf } from '../support/programs.js';

export async function start(): Promise<StartedServer> {
  const server = await startServer({ port: 7000 });
  const port: number = server.port;
  // @ts-expect-error: a port is no text
  const text: string = server.port;
  console.log(port, text, MasterDiscovery.name);
  return server;
}
`;
