/** `vedette serve` with real processes: each procedure of docs/production.md, under the writes of a client without retries. */
// Runs alone, because the 24 processes of its cluster would starve the sentinels of other files.
import { once } from 'node:events';
import { existsSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { Cluster, Redis, type RedisOptions } from 'ioredis';
import { describe, expect, onTestFinished, test } from 'vitest';
import { createNodePlatform } from '../../src/index.js';
import { makeLocalCertificates } from '../../src/platform/node/certificates/local-certificates.js';
import { MemberPool } from '../../src/topologies/member-pool.js';
import { codeBlocks } from '../support/documentation.js';
import { freeMemberPort } from '../support/ports.js';
import { needs } from '../support/programs.js';
import { ServedMembers } from '../support/served-members.mjs';
import { missingLines, outputOf } from '../support/shown-output.js';
import { pauseWriter, SteadyWriter } from '../support/steady-writer.js';

const PAGE = 'docs/production.md';
const THREE = [1, 2, 3];
const PATIENTLY = { timeout: 90_000, interval: 100 };
const LIMIT = { timeout: 600_000 };
const DAY_MS = 86_400_000;

async function newMembers(): Promise<ServedMembers> {
  const members = new ServedMembers(await freeMemberPort());
  onTestFinished(() => members.close(), 60_000);
  return members;
}

async function formed(list = THREE, ...flags: string[]): Promise<ServedMembers> {
  const members = await newMembers();
  for (const number of list) members.start(number, list, ...flags);
  await members.untilReady(...list);
  return members;
}

function clientAt(members: ServedMembers, number: number, options: RedisOptions = {}): Redis {
  const client = new Redis({
    ...{ host: members.hostOf(number), port: members.port, password: 'secret' },
    ...{ retryStrategy: null, autoResendUnfulfilledCommands: false },
    ...options,
  });
  client.on('error', () => undefined);
  onTestFinished(() => client.disconnect());
  return client;
}

/** Increments a counter at one member while `act` runs. Each reply must be the next number. */
async function whileCounting(client: Redis, act: () => Promise<unknown>): Promise<void> {
  let count = await client.incr('counter');
  let isOver = false;
  const counting = (async () => {
    for (let left = 3; left > 0; left -= Number(isOver)) {
      expect(await client.incr('counter')).toBe(++count);
      await pauseWriter();
    }
  })();
  await Promise.all([counting, act().finally(() => (isOver = true))]);
}

/** Restarts the members one by one, each while a client writes at another. */
async function restartEach(
  members: ServedMembers,
  numbers: readonly number[],
  list: readonly number[],
): Promise<void> {
  for (const number of numbers) {
    await whileCounting(
      clientAt(
        members,
        list.find((other) => other !== number)!,
      ),
      async () => {
        expect(await members.stop(number)).toBe(0);
        members.start(number, list);
        await members.untilReady(number);
      },
    );
  }
}

/** The words of the page's command, for this member. */
function commandOf(example: string, members: ServedMembers, number: number): string[] {
  return codeBlocks(PAGE)
    .find(({ name }) => name === example)!
    .text.trim()
    .replace(/\w\.example/, members.nameOf(number))
    .split(' ')
    .slice(1);
}

type Run = Awaited<ReturnType<ServedMembers['run']>>;

/** Whether a real output has the lines that the page shows for an example. */
function shows(example: string, output: string): boolean {
  return missingLines(outputOf(PAGE, example), output).length === 0;
}

function succeedsAs(example: string): (run: Run) => boolean {
  return ({ status, output }) => status === 0 && shows(example, output);
}

async function masterOf(members: ServedMembers, number: number): Promise<{ number: number; pid: number }> {
  const client = clientAt(members, number);
  const pid = Number(/process_id:(\d+)/.exec(await client.info('server'))![1]);
  const running = [...members.members].filter(
    ([, { child }]) => child.exitCode === null && child.signalCode === null,
  );
  return { pid, number: running.find(([each]) => members.pidsOf(each).includes(pid))![0] };
}

// Other systems have only one loopback address.
describe.skipIf(process.platform !== 'linux')('vedette serve', LIMIT, () => {
  test('three members serve all kinds of clients, and hide a dead server, a dead member and a restart of each', async () => {
    const members = await formed();
    const sentinels = [{ host: members.hostOf(3), port: members.port + 20_000 }];
    const viaSentinel = new Redis({
      sentinels,
      name: 'mymaster',
      password: 'secret',
      sentinelPassword: 'secret',
    });
    expect(await viaSentinel.set('key', 'value').finally(() => viaSentinel.disconnect())).toBe('OK');
    const withPassword = { headers: { authorization: 'Bearer secret' } };
    const statuses = [
      ['/live'],
      ['/'],
      ['/metrics'],
      ['/', withPassword],
      ['/metrics', withPassword],
    ] as const;
    expect(await Promise.all(statuses.map(([path, init]) => members.statusOf(2, path, init)))).toEqual([
      200, 401, 401, 200, 200,
    ]);
    await expect
      .poll(async () => (await members.run('status', members.nameOf(2))).output, PATIENTLY)
      .toMatch(/^HEALTHY/);

    const first = await masterOf(members, 1);
    await whileCounting(clientAt(members, first.number), async () => process.kill(first.pid, 'SIGKILL'));
    await expect
      .poll(() => members.members.get(first.number)!.log, PATIENTLY)
      .toContain('The server has ended: SIGKILL');
    await members.untilReady(...THREE);

    const { number } = await masterOf(members, 1);
    const pids = members.pidsOf(number);
    await whileCounting(clientAt(members, (number % 3) + 1), async () => {
      await members.stop(number, 'SIGKILL');
      await expect.poll(() => pids.filter(isRunning), PATIENTLY).toEqual([]);
    });
    members.start(number, THREE);
    await members.untilReady(...THREE);
    await restartEach(members, THREE, THREE);

    const count = await clientAt(members, 1).get('counter');
    expect(await Promise.all(THREE.map((each) => members.stop(each)))).toEqual([0, 0, 0]);
    for (const each of THREE) members.start(each, THREE);
    await members.untilReady(...THREE);
    expect(await clientAt(members, 2).get('counter')).toBe(count);

    const { log } = members.members.get(1)!;
    expect(
      new Set(
        log
          .split('\n')
          .filter((line) => / # |ready|master of the group/.test(line))
          .map((line) => line.split(' ')[0]),
      ),
      log,
    ).toEqual(new Set(['member']));
    expect(log).not.toMatch(/secret|NOPERM|refuses/);
    expect(statSync(join(members.folderOf(1), 'member', 'member.json')).mode & 0o077).toBe(0);
  });

  test('a disk and a machine are replaced, the group grows and shrinks, and two lost disks need one command', async () => {
    const members = await formed();
    await whileCounting(clientAt(members, 2), async () => {
      await members.stop(1, 'SIGKILL');
      rmSync(members.folderOf(1), { recursive: true, maxRetries: 10 });
      members.start(1, THREE);
      await members.untilReady(1);
    });
    const changeList = async (
      from: readonly number[],
      to: readonly number[],
      acknowledgements: number,
    ): Promise<void> => {
      const coming = to.filter((number) => !from.includes(number));
      for (const number of coming) members.start(number, to);
      await members.untilReady(...coming);
      await restartEach(
        members,
        to.filter((number) => from.includes(number)),
        to,
      );
      for (const number of from.filter((each) => !to.includes(each))) {
        await expect.poll(() => members.members.get(number)!.log, PATIENTLY).toContain('has left the group');
        await members.stop(number);
      }
      const client = clientAt(members, to[0]);
      const expected = new RegExp(
        `min_replicas_to_acknowledge:${acknowledgements}.*durable_members:${to.length}.*survives_failure:1`,
        's',
      );
      await expect.poll(() => client.info('replication'), PATIENTLY).toMatch(expected);
    };
    await changeList(THREE, [1, 2, 4, 5, 6], 2);
    await changeList([1, 2, 4, 5, 6], [4, 5, 6], 1);
    await expect
      .poll(async () => (await members.run('status', members.nameOf(4))).output, PATIENTLY)
      .not.toMatch(/127\.0\.7\.[123]:|^(?!HEALTHY)/);

    const count = await clientAt(members, 4).get('counter');
    const master = (await masterOf(members, 4)).number;
    const [survivor, other] = [4, 5, 6].filter((number) => number !== master);
    await Promise.all([master, other].map((number) => members.stop(number, 'SIGKILL')));
    for (const number of [master, other]) {
      rmSync(members.folderOf(number), { recursive: true, maxRetries: 10 });
      members.start(number, [4, 5, 6]);
    }
    const command = commandOf('accept-loss', members, survivor);
    await expect
      .poll(() => members.run('status', members.nameOf(master)), PATIENTLY)
      .toSatisfy(({ output }: Run) => shows('two disks', output) && output.includes(command.join(' ')));
    expect(await members.run(...command)).toSatisfy(succeedsAs('accept-loss'));
    await members.untilReady(4, 5, 6);
    expect(await clientAt(members, master).get('counter')).toBe(count);
  });

  test('a team moves in from Redis without losing a write', async () => {
    needs('redis');
    const pool = new MemberPool(createNodePlatform());
    onTestFinished(() => pool.close());
    const source = await pool.start('stock', ['repl-diskless-sync-delay 0'], { password: 'old' });
    const members = await newMembers();
    members.environment.VEDETTE_SOURCE_PASSWORD = 'old';
    for (const number of THREE)
      members.start(
        number,
        THREE,
        ...(number === 2 ? ['--replicate-from', `127.0.0.1:${source.address.port}`] : []),
      );
    let acknowledged = 0;
    const writing = (async () => {
      for (;;) {
        acknowledged = Number(await source.call('INCR', 'counter'));
        await pauseWriter();
      }
    })().catch((error: unknown) => String(error));
    await expect
      .poll(async () => (await members.run('status', members.nameOf(1))).output, PATIENTLY)
      .toSatisfy((output: string) => shows('following', output));
    expect(await members.run(...commandOf('take-over', members, 1))).toSatisfy(succeedsAs('take-over'));
    expect(await writing).toContain('NOREPLICAS');
    await members.untilReady(...THREE);
    expect(await clientAt(members, 3).incr('counter')).toBe(acknowledged + 1);
  });

  test('with TLS, the password and the authority change without a restart or an error', async () => {
    const members = await newMembers();
    const path = (name: string): string => join(members.directory, name);
    const [old, renewed] = [0, 1].map(() =>
      makeLocalCertificates({ validFromMs: Date.now() - DAY_MS, validUntilMs: Date.now() + 90 * DAY_MS }),
    );
    const write = (files: Record<string, string>): void =>
      Object.entries(files).forEach(([name, text]) => writeFileSync(path(name), text));
    write({
      password: 'secret\n',
      ca: old.ca + renewed.ca,
      cert: old.server.certificate,
      key: old.server.key,
    });
    members.environment = {
      VEDETTE_PASSWORD_FILE: path('password'),
      VEDETTE_CERT: path('cert'),
      VEDETTE_CERT_KEY: path('key'),
      VEDETTE_CACERT: path('ca'),
    };
    for (const number of THREE) members.start(number, THREE);
    const status = () =>
      members.run(
        'status',
        members.nameOf(1),
        '--tls',
        '--cacert',
        path('ca'),
        '--password-file',
        path('password'),
      );
    await expect.poll(async () => (await status()).output, PATIENTLY).toMatch(/^HEALTHY/);
    const tlsOf = (ca: string): RedisOptions => ({ tls: { ca, servername: 'localhost' } });
    const ping = (options: RedisOptions) => clientAt(members, 3, options).ping().catch(String);

    await whileCounting(clientAt(members, 2, tlsOf(old.ca)), async () => {
      write({ password: 'new\n', cert: renewed.server.certificate, key: renewed.server.key });
      await expect.poll(() => ping({ ...tlsOf(renewed.ca), password: 'new' }), PATIENTLY).toBe('PONG');
      await expect.poll(() => ping(tlsOf(renewed.ca)), PATIENTLY).not.toBe('PONG');
      expect(await members.stop(1)).toBe(0);
    });
    expect(await clientAt(members, 3).ping().catch(String)).not.toBe('PONG');
  });

  test('two members and a witness say what they promise, and outlive the master', async () => {
    const members = await newMembers();
    for (const number of THREE) members.start(number, [1, 2], '--witness', members.nameOf(3));
    await members.untilReady(...THREE);
    expect(members.members.get(3)!.log).toContain(
      'any one member may fail, and no acknowledged write is lost',
    );
    await whileCounting(clientAt(members, 2), () => members.stop(1));
  });

  test('a cluster grows by a shard and shrinks again', async () => {
    const nine = [1, 2, 3, 4, 5, 6, 7, 8, 9];
    const twelve = [...nine, 10, 11, 12];
    const flags = ['--cluster', '--down-after', '10000'];
    const members = await formed(nine, ...flags);
    const nodes = nine.map((number) => ({ host: members.hostOf(number), port: members.port }));
    const client = new Cluster(nodes, { redisOptions: { password: 'secret' } });
    const writer = new SteadyWriter(client);
    onTestFinished(() => writer.close());
    const changeList = async (list: readonly number[]): Promise<void> => {
      // One member of each shard at a time.
      for (const place of [1, 2, 3]) {
        const numbers = nine.filter((number) => number % 3 === place % 3);
        await Promise.all(
          numbers.map((number) => members.stop(number).then(() => members.start(number, list, ...flags))),
        );
        await members.untilReady(...nine);
      }
    };
    const shardCount = async () => /cluster_size:(\d+)/.exec(await clientAt(members, 1).cluster('INFO'))![1];

    const proxied = () => clientAt(members, 2, { port: members.port + 1000 });
    const library = "#!lua name=keys\nredis.register_function('first', function(keys) return keys[1] end)";
    await proxied().function('LOAD', library);

    for (const number of [10, 11, 12]) members.start(number, twelve, ...flags);
    await members.untilReady(10, 11, 12);
    await changeList(twelve);
    const rebalance = commandOf('rebalance', members, 1);
    await whileCounting(proxied(), async () =>
      expect(await members.run(...rebalance)).toMatchObject({ status: 0 }),
    );
    expect(await shardCount()).toBe('4');
    const [caller, keys] = [proxied(), Array.from({ length: 30 }, (_, index) => `key:${index}`)];
    expect(await Promise.all(keys.map((key) => caller.fcall('first', 1, key)))).toEqual(keys);
    expect(
      await members.run(...rebalance, '--members', nine.map((number) => members.nameOf(number)).join()),
    ).toMatchObject({ status: 0 });
    expect(await shardCount()).toBe('3');
    await changeList(nine);
    await expect.poll(() => members.members.get(12)!.log, PATIENTLY).toContain('has left the group');
    expect(await writer.lostWrites()).toEqual([]);
  });

  test('each mistake on the command line gets a message that names it', async () => {
    const members = await newMembers();
    const config = join(members.directory, 'redis.conf');
    writeFileSync(config, 'maxmemory 1gb\nrequirepass other\n');
    const taken = createServer().listen(members.port + 10_000, members.hostOf(2));
    onTestFinished(() => void taken.close());
    await once(taken, 'listening');
    const endOf = async (...args: Parameters<ServedMembers['start']>): Promise<string> => {
      const member = members.start(...args);
      return `${await member.exit} ${member.log}`;
    };
    expect(await endOf(1, [1, 2, 1])).toMatch(/^1 .*has 127\.0\.7\.1:\d+ twice/);
    expect(await endOf(4, THREE)).toMatch(/^1 .*--self \S+ is not in the list/);
    expect(await endOf(1, THREE, '--config', config)).toMatch(
      /^1 .*line 2: the member sets requirepass itself/,
    );
    expect(await endOf(2, THREE)).toMatch(/^1 .*127\.0\.7\.2:\d+ \(server\): Address already in use/);
    members.environment = { VEDETTE_PASSWORD: '' };
    expect(await endOf(1, THREE, '--bind', '0.0.0.0')).toMatch(/^1 .*needs a password/);
    expect(existsSync(members.folderOf(1))).toBe(false);
  });
});

function isRunning(pid: number): boolean {
  return existsSync(`/proc/${pid}/stat`) && !/\) Z /.test(readFileSync(`/proc/${pid}/stat`, 'latin1'));
}
