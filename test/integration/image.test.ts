/** The commands of the Dockerfile and of compose.yaml as local processes, because the tests have no container engine. */
import { spawn, type SpawnOptionsWithoutStdio } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Redis } from 'ioredis';
import { describe, expect, onTestFinished, test } from 'vitest';
import { ROOT } from '../support/documentation.js';
import { freeMemberPort } from '../support/ports.js';
import { needs } from '../support/programs.js';
import { pidsFrom } from '../support/served-members.mjs';

interface Service {
  readonly command: string[];
  readonly environment: Record<string, string>;
  readonly healthcheck: { readonly test: string[] };
}

const yaml = createRequire(import.meta.url)('js-yaml') as {
  safeLoad(text: string): { services: Record<string, Service> };
};
const PATIENTLY = { timeout: 120_000, interval: 1000 };

const localText = (name: string): string =>
  readFileSync(join(ROOT, name), 'utf8').replaceAll('/opt/vedette', ROOT);
const instruction = (name: string): string[] =>
  JSON.parse(new RegExp(`^${name} .*?(\\[.*)`, 'm').exec(localText('Dockerfile'))![1]) as string[];

function start([program, ...args]: readonly string[], options: SpawnOptionsWithoutStdio = {}) {
  const child = spawn(program, args, options);
  const started = { child, output: '', status: once(child, 'close').then(([code]) => code as number | null) };
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (started.output += chunk));
  onTestFinished(async () => {
    child.kill();
    await started.status;
  }, 120_000);
  return started;
}

describe.each([
  ['sh', []],
  ['BusyBox', ['busybox']],
])('the first process with %s', (_name, launcher) => {
  const init = [...launcher, ...instruction('ENTRYPOINT')];

  test('passes input and signals on, and ends with the status of the command', async () => {
    needs('busybox');
    const program = `process.stdin.pipe(process.stdout);
      process.on('SIGHUP', console.log).on('SIGINT', console.log).on('SIGTERM', () => process.exit(7));`;
    const started = start([...init, process.execPath, '-e', program]);
    started.child.stdin.write('input');
    for (const [seen, signal] of [
      ['input', 'SIGHUP'],
      ['SIGHUP', 'SIGINT'],
      ['SIGINT', 'SIGTERM'],
    ] as const) {
      await expect.poll(() => started.output, { timeout: 60_000 }).toContain(seen);
      started.child.kill(signal);
    }
    expect(await started.status).toBe(7);
  });

  test('reaps orphans', async () => {
    needs('busybox', 'namespaces');
    const alone = ['--map-root-user', '--pid', '--kill-child'];
    // A zombie still takes signals.
    const script = 'orphan=$(sleep 0.1 & echo $!); while kill -0 $orphan; do sleep 0.1; done';
    expect(await start(['unshare', ...alone, ...init, 'timeout', '30', 'sh', '-c', script]).status).toBe(0);
  });
});

test(
  'the services of compose.yaml become healthy, ignore SIGUSR1, and serve without a member',
  { timeout: 600_000 },
  async () => {
    needs('loopback-addresses');
    const directory = mkdtempSync(join(tmpdir(), 'vedette-compose-'));
    onTestFinished(() => rmSync(directory, { recursive: true }));
    const port = await freeMemberPort();
    const text = localText('compose.yaml')
      .replaceAll('member-', '127.0.7.')
      .replace(/\$\{VEDETTE_PASSWORD.*\}/, 'secret');
    const [first, ...others] = Object.values(yaml.safeLoad(text).services).map((service, index) => () => {
      const env = {
        PATH: `${join(ROOT, 'bin')}:${process.env.PATH}`,
        VEDETTE_DIR: join(directory, String(index)),
        VEDETTE_BIND: `127.0.7.${index + 1}`,
        VEDETTE_PORT: String(port),
        ...service.environment,
      };
      const started = start([...instruction('ENTRYPOINT'), ...service.command], { env });
      const check = (words = service.healthcheck.test.slice(1)) =>
        start([...words, String(started.child.pid)], { env }).status;
      return Object.assign(started, { check });
    });
    const member = first();
    await expect.poll(() => member.check(instruction('HEALTHCHECK')), PATIENTLY).toBe(0);
    expect(await member.check()).toBe(1);
    for (const { check } of [member, ...others.map((run) => run())])
      await expect.poll(() => check(), PATIENTLY).toBe(0);

    const client = new Redis({ host: '127.0.7.4', port, password: 'secret', retryStrategy: null });
    onTestFinished(() => client.disconnect());
    for (const pid of pidsFrom(member.child.pid!))
      if (readFileSync(`/proc/${pid}/comm`, 'latin1') !== 'sh\n') process.kill(pid, 'SIGUSR1');
    expect([await client.incr('count'), await member.check()]).toEqual([1, 0]);
    member.child.kill();
    expect([await member.status, await client.incr('count')]).toEqual([0, 2]);
    expect(member.output).not.toMatch(/debugger|inspector/i);
  },
);

test('the health check finds the port behind the `--` of docker-init', async () => {
  needs('loopback-addresses');
  const port = await freeMemberPort();
  const site = createServer((_request, response) => response.end('alive\n')).listen(port + 2000, '127.0.0.1');
  onTestFinished(() => void site.close());
  await once(site, 'listening');
  const first = start([
    process.execPath,
    '-e',
    'process.stdin.resume()',
    '--',
    'serve',
    '--port',
    String(port),
  ]);
  const check = start([...instruction('HEALTHCHECK'), String(first.child.pid)]);
  expect([await check.status, check.output]).toEqual([0, 'alive\n']);
});
