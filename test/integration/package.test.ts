/**
 * The package from `npm pack` works after its installation: every executable, the library, its bundles, and the examples of
 * docs/testing.md in their runners. Packing and starting a runner take seconds, so this file packs once, and each start of a
 * runner has many files. The programs and tests of the project are in package/.
 */
import { execFile, spawn } from 'node:child_process';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
} from 'node:fs';
import { isBuiltin } from 'node:module';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { startSentinelTopology } from '../../src/index.js';
import { waitUntil } from '../../src/apps/topologies/wait.js';
import { createNodePlatform } from '../../src/base/platform/node/index.js';
import { BUNDLERS } from '../support/bundlers.js';
import { exampleOf, shellBlocks } from '../support/documentation.js';
import { CLEAN_EXIT_FLAGS, InstalledPackage } from '../support/installed-package.js';
import { needs, pathOf } from '../support/programs.js';
import { freeMemberPort, freePort } from '../support/ports.js';
import { ServedMembers } from '../support/served-members.ts';

const run = promisify(execFile);
const MODULES = resolve(import.meta.dirname, '../../node_modules');
const PAGE = 'docs/testing.md';
const platform = createNodePlatform();
let installed: InstalledPackage;
/** The files of the package before any program has run. */
let packed: string[];

beforeAll(() => {
  installed = new InstalledPackage();
  packed = readdirSync(installed.directory, { recursive: true, encoding: 'utf8' });
  installed.copy(join(import.meta.dirname, 'package'));
  installed.link('ioredis', 'redis', 'vitest', 'jest', 'jest-environment-jsdom', '@jest/globals');
  installed.link('ts-jest', 'typescript', '@types/node');
});
afterAll(() => installed.remove());

test('the package contains the samples and guides, but no code that V8 compiled', () => {
  const expected = ['conf/redis.conf', 'conf/sentinel.conf', 'docs/sentinel.md', 'README.md', 'LICENSE'];
  expect(packed).toEqual(expect.arrayContaining([...expected, 'dist/bundles/server.cjs']));
  expect(packed.filter((name) => name.endsWith('.cache'))).toEqual([]);
});

const packedText = (name: string): string => readFileSync(join(installed.directory, name), 'utf8');

test('an installation is small, and has the licenses of the bundled libraries', () => {
  const { dependencies } = JSON.parse(packedText('package.json')) as { dependencies: object };
  expect(Object.keys(dependencies)).toEqual(['commander', 'eventemitter3', 'pino', 'redis-parser']);
  const { packages } = JSON.parse(readFileSync(join(MODULES, '../package-lock.json'), 'utf8')) as {
    packages: Record<string, { dev?: true }>;
  };
  const ofDependencies = Object.entries(packages)
    .flatMap(([path, { dev }]) => (path === '' || dev ? [] : join(MODULES, '..', path)))
    .flatMap((path) =>
      readdirSync(path, { recursive: true, encoding: 'utf8' }).map((name) => join(path, name)),
    );
  const paths = [...packed.map((name) => join(installed.directory, name)), ...ofDependencies];
  expect(paths.length).toBeLessThan(2400);
  expect(paths.reduce((sum, path) => sum + statSync(path).size, 0)).toBeLessThan(30_000_000);
  for (const name of ['@aws-sdk/client-s3', 'age-encryption', 'chart.js', 'commander', 'pino', 'preact'])
    expect(packedText('dist/THIRD-PARTY-LICENSES.txt')).toContain(`\n${name} `);
});

test('the SBOM lists every library that the source imports, and the declared versions', () => {
  const { components } = JSON.parse(packedText('dist/sbom.cdx.json')) as {
    components: { name: string; purl: string }[];
  };
  const source = join(MODULES, '../src');
  const imports = /^(?:import|export|\}).* from '(?!node:)((?:@[\w-]+\/)?\w[\w.-]*)/gm;
  const bundled = readdirSync(source, { recursive: true, encoding: 'utf8' })
    .filter((name) => /\.tsx?$/.test(name))
    .flatMap((name) => [...readFileSync(join(source, name), 'utf8').matchAll(imports)])
    .map(([, name]) => name);
  expect(bundled).toContain('@aws-sdk/client-s3');
  expect(components.map(({ name }) => name)).toEqual(
    expect.arrayContaining([...new Set(bundled), 'redis-errors']),
  );
  const { dependencies } = JSON.parse(packedText('package.json')) as { dependencies: Record<string, string> };
  for (const [name, version] of Object.entries(dependencies))
    expect(components.map(({ purl }) => purl)).toContain(`pkg:npm/${name}@${version}`);
});

test('the bundles need no other package', () => {
  // A call in brackets is a part of a message of AWS's SDK.
  const required = packed
    .filter((name) => /^dist.*\.cjs$/.test(name))
    .flatMap((name) => packedText(name).match(/(?<=[^[]\b(?:__)?require\(")[^."][^"]*/g) ?? []);
  expect(required).toContain('node:net');
  expect(required.filter((name) => !isBuiltin(name))).toEqual([]);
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

  test('a member backs up its data, and the checker reads them', async () => {
    const members = new ServedMembers(await freeMemberPort(), installed.bin('vedette'));
    onTestFinished(() => members.close(), 60_000);
    members.start(1, [1]);
    await members.untilReady(1);
    const url = `redis://:secret@${members.nameOf(1)}`;
    const [place, file] = ['backups', 'restored.rdb'].map((name) => join(members.directory, name));
    await run(installed.bin('vedette-cli'), ['-u', url, 'SET', 'k', 'v']);
    await run(installed.bin('vedette'), ['backup', url, '--to', place]);
    await run(installed.bin('vedette'), ['restore', '--from', place, '--to-file', file]);
    expect((await run(installed.bin('vedette-check-rdb'), [file])).stdout).toContain('1 keys read');
    const headers = { authorization: `Basic ${btoa(':secret')}` };
    for (const path of ['/page.js', '/chart.js', '/metrics'])
      expect(await members.statusOf(1, path, { headers })).toBe(200);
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
    const names = [...PROGRAMS, 'vedette-check-rdb', 'vedette-check-aof'];
    const pathsOf = (name: string) => [
      realpathSync(installed.bin(name)),
      join(installed.directory, 'bin', name),
    ];
    for (const path of names.flatMap(pathsOf)) {
      const [firstLine] = readFileSync(path, 'latin1').split('\n');
      // The kernel passes everything behind the interpreter as one argument.
      const argument = /^#!\/usr\/bin\/env (.+)$/.exec(firstLine!)![1]!;
      const options = { env: { PATH: tools } };
      const { stdout } = await run(join(tools, 'env'), [argument, path, '--version'], options).catch(
        // The checkers have no --version and print their usage.
        (error: { stdout: string }) => error,
      );
      expect(stdout, path).toMatch(/\d+\.\d+\.\d+|Usage/);
    }
  });
});

describe('the library', () => {
  test('has the same exports for import and require, and shares its classes with vedette/client', async () => {
    installed.write(
      'both.mjs',
      `import { createRequire } from 'node:module';
       const require = createRequire(import.meta.url);
       const whole = require('vedette');
       for (const entry of ['vedette', 'vedette/client']) {
         const [imported, required] = [await import(entry), require(entry)];
         const names = Object.keys(required);
         console.log(names.filter((name) => imported[name] === whole[name] && required[name] === whole[name]).join(' '));
       }`,
    );
    expect((await installed.node('.', ['both.mjs'])).output.split('\n')).toEqual([
      'ClusterDiscovery DiscoveryError LabError MasterDiscovery ProxyError ReplyError createNodePlatform startCluster startProxy startSentinelTopology startServeGroup startServer',
      'ClusterDiscovery DiscoveryError MasterDiscovery ReplyError',
      '',
    ]);
  });

  test('leaves no resource after stop(), and the program ends by itself', async () => {
    const temporary = join(installed.project, 'temporary');
    mkdirSync(temporary);
    const before = readdirSync(installed.project);
    expect(await installed.node('.', ['ends-by-itself.mjs'], { TMPDIR: temporary })).toEqual({
      status: 0,
      output: `${JSON.stringify({ title: true, signals: [], resources: [] })}\n`,
    });
    expect(readdirSync(temporary)).toEqual([]);
    expect(readdirSync(installed.project)).toEqual(before);
  });

  // TypeScript 7 is much faster, but has no resolution `node10`.
  test.each([
    [
      'node10',
      'typescript',
      ['program.ts'],
      { module: 'commonjs', ignoreDeprecations: '6.0', skipLibCheck: true },
    ],
    ['node16', 'typescript-native', ['required.cts', 'imported.mts'], { module: 'node16' }],
    ['bundler', 'typescript-native', ['program.ts'], { module: 'esnext' }],
  ])('has its types with moduleResolution %s', async (moduleResolution, compiler, files, options) => {
    for (const file of files) installed.write(file, TYPED_PROGRAM);
    const compilerOptions = { ...STRICT, ...options, moduleResolution, noEmit: true };
    const project = installed.write('types.json', JSON.stringify({ compilerOptions, files }));
    const outcome = await installed.node('.', [join(MODULES, compiler, 'bin', 'tsc'), '-p', project]);
    expect(outcome).toEqual({ status: 0, output: '' });
  });
});

const STRICT = { strict: true, target: 'es2022', lib: ['es2022'], types: ['node'], skipLibCheck: false };

const TYPED_PROGRAM = `
import { createNodePlatform, MasterDiscovery, startCluster, startSentinelTopology, startServeGroup, startServer, type StartedServer } from 'vedette';
import * as client from 'vedette/client';

export async function start(): Promise<StartedServer> {
  const server = await startServer({ port: 7000 });
  const port: number = server.port;
  // @ts-expect-error: a port is no text
  const text: string = server.port;
  const options = { name: text, sentinels: [{ host: 'localhost', port }] };
  const discoveries: MasterDiscovery[] = [new client.MasterDiscovery(options), new MasterDiscovery(createNodePlatform(), options)];
  // @ts-expect-error: the sentinels are missing
  discoveries.push(new client.MasterDiscovery({ name: text }));
  return server;
}

export async function proxyUrls(proxy: boolean): Promise<string[]> {
  const withProxies = [await startSentinelTopology({ proxy: true }), await startCluster({ proxy: true }), await startServeGroup()];
  // @ts-expect-error: there may be no proxy
  const url = (await startCluster({ proxy })).proxy.url;
  return [url, ...withProxies.map((each) => each.proxy.url)];
}
`;

// Minifying the servers takes webpack many seconds, so one of its bundles is minified and has the client alone.
test.each([
  { bundler: 'esbuild', extension: 'cjs', isMinified: true, hasServers: true },
  { bundler: 'esbuild', extension: 'mjs', isMinified: false, hasServers: true },
  { bundler: 'webpack', extension: 'cjs', isMinified: false, hasServers: true },
  { bundler: 'webpack', extension: 'mjs', isMinified: false, hasServers: true },
  { bundler: 'webpack', extension: 'mjs', isMinified: true, hasServers: false },
] as const)(
  'a bundle of $bundler works without other files: $extension, minified $isMinified',
  async ({ bundler, hasServers, ...form }) => {
    const directory = mkdtempSync(join(tmpdir(), 'vedette-bundle-'));
    onTestFinished(() => rmSync(directory, { recursive: true }));
    const sources = join(installed.project, 'bundles');
    const entries = {
      client: join(sources, 'client.cjs'),
      ...(hasServers ? { topology: join(sources, 'topology.mjs') } : {}),
    };
    expect(await BUNDLERS[bundler]({ entries, directory, ...form })).toEqual([]);
    expect(readdirSync(directory)).toEqual(Object.keys(entries).map((name) => `${name}.${form.extension}`));
    renameSync(installed.directory, `${installed.directory}-aside`);
    onTestFinished(() => renameSync(`${installed.directory}-aside`, installed.directory));
    const outputOf = async (name: string, ...args: string[]): Promise<string> => {
      const words = [...CLEAN_EXIT_FLAGS, `${name}.${form.extension}`, ...args];
      return (await run(process.execPath, words, { cwd: directory, timeout: 120_000, killSignal: 'SIGKILL' }))
        .stdout;
    };

    const client = readFileSync(join(directory, `client.${form.extension}`), 'latin1');
    expect(client.length).toBeLessThan(250_000);
    expect(client).not.toMatch(/WRONGTYPE|appendonly|zadd/);
    await using topology = await startSentinelTopology({
      replicas: 0,
      sentinels: 1,
      downAfterMs: 60_000,
    });
    expect(await outputOf('client', String(topology.sentinels[0]!.port))).toBe(
      `${topology.servers[0]!.port}\n`,
    );
    if (hasServers) expect(await outputOf('topology')).toBe('works\n');
  },
);

const JEST = [join(MODULES, 'jest', 'bin', 'jest.js'), '--testTimeout=100000', '--no-cache'];
const VITEST = [join(MODULES, 'vitest', 'vitest.mjs'), 'run', '--testTimeout=100000', '--maxWorkers=1'];
const NO_CLEAN_END = /did not exit|failed to exit|open handle|torn down|close timed out/;

/**
 * Each runner has the scenarios of package/scenarios.cjs twice, and the page's example twice. One copy of the example has a
 * failing assertion. It stops its topology in spite of that, so the runner ends.
 */
const HANGING_SERVER_TEST = `import { createClient } from 'redis';
import { expect, onTestFinished, test } from 'vitest';
import { startServer } from 'vedette';

test('a command in flight is answered when the server goes on', async () => {
  const server = await startServer();
  onTestFinished(() => server.stop());
  const client = await createClient(server.nodeRedis()).connect();
  onTestFinished(() => client.destroy());
  server.pause();
  const answer = client.set('key', 'value');
  server.resume();
  expect(await answer).toBe('OK');
});
`;
const CLUSTER_TEST = `const { Cluster } = require('ioredis');
const { startCluster } = require('vedette');

let cluster;
let redis;

beforeAll(async () => {
  cluster = await startCluster();
  redis = new Cluster(...cluster.ioredis());
  redis.on('error', () => {});
}, 60_000);
afterAll(async () => {
  redis?.disconnect();
  await cluster?.stop();
});

test('a replica takes over', async () => {
  await redis.set('key', '1');
  await cluster.settled();
  const master = await cluster.master('key');
  await master.kill();
  await redis.set('key', '2');
  expect((await cluster.master('key')).name).not.toBe(master.name);
}, 60_000);
`;

describe('the examples of docs/testing.md pass, and so do the scenarios with fake timers', () => {
  test('in node:test', async () => {
    const example = exampleOf(PAGE, 'node:test');
    installed.write('node/example.test.mjs', example);
    installed.write('node/failing.test.mjs', example.replace("['1', '2']", "['other']"));
    installed.write('node/serve.test.mjs', exampleOf(PAGE, 'serve group'));
    const { status, output } = await installed.node('node', ['--test', '--test-reporter=tap']);
    expect(output).toMatch(/# pass 11\n# fail 1\n# cancelled 0/);
    expect(output).toMatch(/not ok.*\n(.*\n){1,5}.*failing\.test/);
    expect(status).toBe(1);
  });

  test('in Vitest', async () => {
    const example = HANGING_SERVER_TEST;
    installed.write('vitest/example.test.mjs', example);
    // Vitest ends its workers in any case, so the test prints the server's state.
    const failing = example
      .replace("toBe('OK')", "toBe('other')")
      .replace('onTestFinished(', "onTestFinished(() => console.log('the server is', server.state));\n  $&");
    installed.write('vitest/failing.test.mjs', failing);
    const { status, output } = await installed.node('vitest', [...VITEST, '--pool=threads']);
    expect(output).toMatch(/Tests +1 failed \| 11 passed/);
    expect(output).toMatch(/FAIL +failing\.test/);
    expect(output).toContain('the server is down');
    expect(status).toBe(1);
  });

  test('in Jest, also with jsdom and with ts-jest', async () => {
    const example = CLUSTER_TEST;
    installed.write('jest/example.test.js', example);
    installed.write('jest/failing.test.js', example.replace('.not.toBe(', '.toBe('));
    installed.write(
      'jest/typed.test.ts',
      `import { test } from '@jest/globals';
       import { startServer } from 'vedette';
       test('a server', async () => (await startServer()).stop());`,
    );
    const compilerOptions = { ...STRICT, module: 'node16', skipLibCheck: true };
    installed.write('jest/tsconfig.json', JSON.stringify({ compilerOptions }));
    installed.write('jest/jest.config.json', JSON.stringify({ transform: { '\\.ts$': 'ts-jest' } }));
    const { status, output } = await installed.node('jest', [...JEST, '--runInBand']);
    expect(output).toMatch(/Tests: +1 failed, 12 passed/);
    expect(output).toMatch(/FAIL \.\/failing\.test/);
    expect(output).not.toMatch(NO_CLEAN_END);
    expect(status).toBe(1);
  });
});

describe('vedette/setup', () => {
  const application = exampleOf(PAGE, 'application');
  const applicationTest = exampleOf(PAGE, 'application test');

  /** Runs the files of a folder, which must all pass. Resolves to the ids of the servers that they have printed. */
  async function serversOf(folder: string, args: readonly string[], passed: number): Promise<string[]> {
    const { status, output } = await installed.node(folder, args, { REDIS_URL: 'redis://127.0.0.1:1' });
    expect(output).toMatch(new RegExp(`Tests:? +${passed} passed`));
    expect(output).not.toMatch(NO_CLEAN_END);
    expect(status).toBe(0);
    return output.match(/(?<=server )[0-9a-f]{40}/g) ?? [];
  }

  function writeFilesThatShareTheServer(folder: string): void {
    for (const name of ['one', 'two']) {
      // The query makes it another module, also for a runner that keeps modules from file to file.
      const text = `import { useServer } from '../shared-server.mjs?${name}';\ntest('an empty server', useServer);\n`;
      installed.write(`${folder}/${name}.test.mjs`, text);
    }
  }

  test("runs the page's application in the workers of Jest, with jsdom too", async () => {
    installed.write('workers/jest.config.js', exampleOf(PAGE, 'jest configuration'));
    installed.write('workers/sessions.js', application);
    installed.write('workers/sessions.test.js', applicationTest);
    // In one piece, Vitest would apply the comment to this file.
    installed.write('workers/jsdom.test.js', `/** @jest-${'environment'} jsdom */\n${applicationTest}`);
    await serversOf('workers', [...JEST, '--maxWorkers=2'], 2);
  });

  test('empties one server between the files of Jest, which are ES modules', async () => {
    const configuration = exampleOf(PAGE, 'jest configuration');
    installed.write(
      'modules/jest.config.js',
      configuration.replace('{', "{ testRegex: 'test.mjs', transform: {},"),
    );
    writeFilesThatShareTheServer('modules');
    installed.write(
      'modules/import.test.mjs',
      "import { startServer } from 'vedette';\ntest('a server', async () => (await startServer()).stop());\n",
    );
    const [one, two] = await serversOf('modules', ['--experimental-vm-modules', ...JEST, '--runInBand'], 3);
    expect([one, two]).toEqual([expect.any(String), one]);
  });

  test("runs the page's application in Vitest, and empties one server between files", async () => {
    installed.write('shared/vitest.config.mjs', exampleOf(PAGE, 'vitest configuration'));
    installed.write('shared/sessions.js', application);
    installed.write(
      'shared/sessions.test.js',
      `${applicationTest.replaceAll('jest.', 'vi.')}afterAll(() => vi.useRealTimers());`,
    );
    writeFilesThatShareTheServer('shared');
    const [one, two] = await serversOf('shared', [...VITEST, '--globals', '--no-isolate'], 3);
    expect([one, two]).toEqual([expect.any(String), one]);
  });

  test('is refused where Jest would not wait for it', async () => {
    const program = "globalThis.beforeAll = () => {}; require('vedette/setup');";
    expect((await installed.node('.', ['--eval', program])).output).toContain(
      "Put 'vedette/setup' into setupFiles",
    );
  });
});
