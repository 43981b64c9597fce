/** The commands of the Dockerfile and of compose.yaml as local processes, because the tests have no container engine. */
import { spawn, type SpawnOptionsWithoutStdio } from 'node:child_process';
import { once } from 'node:events';
import {
  chmodSync,
  chownSync,
  existsSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Redis } from 'ioredis';
import { load, YAML11_SCHEMA } from 'js-yaml';
import { describe, expect, onTestFinished, test } from 'vitest';
import { ROOT } from '../support/documentation.js';
import { freeMemberPort, freePorts } from '../support/ports.js';
import { needs } from '../support/programs.js';
import { pidsFrom } from '../support/served-members.ts';

interface Service {
  readonly command: string[];
  readonly environment: Record<string, string>;
  readonly healthcheck: { readonly test: string[] };
}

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
    chmodSync(directory, 0o755);
    const port = await freeMemberPort();
    const text = localText('compose.yaml')
      .replaceAll('member-', '127.0.7.')
      .replace(/\$\{VEDETTE_PASSWORD.*\}/, 'secret');
    const [first, ...others] = Object.values(
      (load(text, { schema: YAML11_SCHEMA }) as { services: Record<string, Service> }).services,
    ).map((service, index) => () => {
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

/** As in the charts for Redis with Sentinel, a pod asks the sentinels for the master, and then writes and runs its own files. */
const POD_SCRIPTS = {
  master: `redis-cli -h 127.0.0.1 -p $SENTINEL_PORT sentinel get-master-addr-by-name mymaster 2>/dev/null | tail -n 1 | grep -E '^[0-9]+$'`,
  server: `master=$(sh -c "$FIND_MASTER" || echo $FIRST_PORT)
    printf 'port %s\\nrequirepass "%s"\\nmasterauth "%s"\\nrepl-diskless-sync-delay 0\\n' $PORT "$AUTH" "$AUTH" > redis.conf
    [ $master = $PORT ] || echo "slaveof 127.0.0.1 $master" >> redis.conf
    exec redis-server redis.conf --bind 127.0.0.1 --appendonly yes`,
  sentinel: `printf 'port %s\\nsentinel monitor mymaster 127.0.0.1 %s 1\\nsentinel auth-pass mymaster %s\\n' $SENTINEL_PORT $FIRST_PORT "$AUTH" > sentinel.conf
    sed -i "1s/^/sentinel myid $(hostname | sha1sum | head -c 40)\\\\n/" sentinel.conf
    exec redis-sentinel sentinel.conf --bind 127.0.0.1`,
  ready: `[ "$(timeout 15 redis-cli -a "$AUTH" --no-auth-warning -h localhost -p $PORT ping)" = PONG ] &&
    REDISCLI_AUTH=$AUTH redis-cli -p $PORT role | grep -qE '^(master|connected)$'`,
  preStop: `[ "$(redis-cli -p $SENTINEL_PORT SENTINEL failover mymaster)" = OK ]`,
};

describe('with the names of Redis', () => {
  /** Runs the instruction that makes the names. Returns a function that starts a container with a new volume. */
  async function containers(variables: Record<string, string>) {
    needs('loopback-addresses');
    const names = mkdtempSync(join(tmpdir(), 'vedette-names-'));
    onTestFinished(() => rmSync(names, { recursive: true }));
    chmodSync(names, 0o755);
    const linking = /^RUN (for name(?:.*\\\n)*.*)/m.exec(localText('Dockerfile'))![1];
    expect(await start(['sh', '-ec', linking.replaceAll('/usr/local/bin', names)]).status).toBe(0);
    return (command: readonly string[], own: object = {}, cwd = mkdtempSync(join(names, 'data-'))) => {
      const env = { PATH: `${names}:${join(ROOT, 'bin')}:${process.env.PATH}`, ...variables, ...own };
      return Object.assign(start([...instruction('ENTRYPOINT'), ...command], { env, cwd }), { cwd });
    };
  }

  test('the scripts of a chart start a group, switch over, and bring the former master back as a replica', async () => {
    const [first, second, sentinel] = (await freePorts(3)).map(String);
    const run = await containers({
      AUTH: 'secret',
      FIRST_PORT: first,
      SENTINEL_PORT: sentinel,
      FIND_MASTER: POD_SCRIPTS.master,
    });
    const script = (name: keyof typeof POD_SCRIPTS, PORT = '', cwd?: string) =>
      run(['sh', '-c', POD_SCRIPTS[name]], { PORT }, cwd);
    const untilDone = (name: keyof typeof POD_SCRIPTS, port?: string) =>
      expect.poll(() => script(name, port).status, PATIENTLY).toBe(0);
    const outputOf = async (...command: string[]) => {
      const started = run(command, { REDISCLI_AUTH: 'secret' });
      await started.status;
      return started.output;
    };
    const master = script('server', first);
    script('server', second);
    for (const port of [first, second]) await untilDone('ready', port);
    expect(await outputOf('redis-cli', '-p', first, 'info', 'server')).toContain('vedette_version');
    expect(await outputOf('redis-cli', '-p', first, 'set', 'key', 'value')).toBe('OK\n');
    script('sentinel');
    await untilDone('preStop');
    master.child.kill();
    expect(await master.status).toBe(0);
    script('server', first, master.cwd);
    await untilDone('ready', first);
    expect(await outputOf('redis-cli', '-p', first, 'role')).toContain(`slave\n127.0.0.1\n${second}\n`);
    expect(await outputOf('redis-cli', '-p', first, 'get', 'key')).toBe('value\n');
  });

  test.each([[['--save', '60 1']], [['redis.conf']], [['docker-entrypoint.sh', 'redis-server']]])(
    'the command %j of a Compose file starts a server, which saves in its working directory',
    async (command) => {
      const [port] = await freePorts(1);
      const run = await containers({});
      const { cwd, status } = run(['true']);
      await status;
      writeFileSync(join(cwd, 'redis.conf'), 'loglevel notice\n');
      const server = run([...command, '--port', String(port), '--bind', '127.0.0.1'], {}, cwd);
      await expect.poll(() => server.output, { timeout: 60_000 }).toContain('Ready to accept');
      server.child.kill();
      expect([await server.status, existsSync(join(cwd, 'dump.rdb'))]).toEqual([0, true]);
    },
  );

  test.each([
    ['a bind mount that Docker has created', 0, 999],
    ['a volume of Redis', 999, 999],
    ['a volume of 0.7.0', 1000, 1000],
  ])('as root, valkey-server on %s runs as its owner, and saves', async (_name, owner, user) => {
    needs('root');
    const [port] = (await freePorts(1)).map(String);
    const run = await containers({ VALKEYCLI_AUTH: 'secret', VALKEY_EXTRA_FLAGS: '--requirepass secret' });
    const { cwd, status } = run(['true']);
    await status;
    chownSync(cwd, owner, owner);
    writeFileSync(join(cwd, 'valkey.conf'), `port ${port}\nbind 127.0.0.1\n`, { mode: 0o600 });
    const server = run(['valkey-server', 'valkey.conf'], { VEDETTE_DIR: cwd }, cwd);
    await expect.poll(() => server.output, { timeout: 60_000 }).toContain('Ready to accept');
    const client = run(['valkey-cli', '-p', port, 'config', 'get', 'requirepass']);
    expect([await client.status, client.output]).toEqual([0, 'requirepass\nsecret\n']);
    server.child.kill();
    expect(await server.status).toBe(0);
    expect([cwd, join(cwd, 'dump.rdb')].map((path) => statSync(path).uid)).toEqual([user, user]);
  });

  test('a server that cannot write its volume says so, and takes no write until it can', async () => {
    needs('root');
    const [port] = await freePorts(1);
    const run = await containers({});
    const { cwd, status } = run(['true']);
    await status;
    chmodSync(cwd, 0o755);
    const asUser = ['setpriv', '--reuid=999', '--regid=999', '--clear-groups'];
    const server = run([...asUser, 'redis-server', '--port', String(port), '--bind', '127.0.0.1'], {}, cwd);
    await expect.poll(() => server.output, { timeout: 60_000 }).toContain('Ready to accept');
    expect(server.output).toContain(`cannot save in ${cwd}, and refuses writes`);
    const client = new Redis({ port, host: '127.0.0.1', retryStrategy: null });
    onTestFinished(() => client.disconnect());
    await expect(client.set('key', 'value')).rejects.toThrow(/^MISCONF/);
    chownSync(cwd, 999, 999);
    expect([await client.save(), await client.set('key', 'value')]).toEqual(['OK', 'OK']);
  });
});
