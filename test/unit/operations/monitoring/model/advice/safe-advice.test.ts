/** Single states in which `vedette status` once named the wrong cause, server or command. */
import { expect, test } from 'vitest';
import type { Status } from '../../../../../../src/operations/monitoring/model/status.js';
import { Bench, NAME, type Layout } from '../../../../../simulation/verdict/bench.js';
import { statusAt } from '../../../../../simulation/verdict/served-experiment.js';
import { PASSWORD, ServedWorld } from '../../../../../simulator/serve/served-world.js';
import { printed } from '../../../../../support/printed-status.js';
import { formed, untilReady } from '../../../../../support/served-calls.js';
import { flawsOfWording } from '../../../../../support/status-wording.js';
import { runVedetteIn } from '../../../../../support/virtual-commands.js';

const flat = (status: Status): string => printed(status).replace(/\s+/g, ' ');

function started(layout: Partial<Layout> = {}, linesOf = (_name: string): string[] => []): Bench {
  const usual = { mode: 'sentinel', isDurable: false, isFast: false, replicas: 2, voters: 3 } as const;
  const bench = new Bench({ ...usual, login: 'none', hosts: null, ...layout }, 1);
  bench.start(linesOf);
  return bench;
}

test('a refused login is no outage, and each fact has its source', async () => {
  const bench = started({ login: 'password' });
  for (const name of bench.voters) bench.call(name, 'SENTINEL', 'SET', NAME, 'auth-pass', 'wrong');
  bench.world.advance(6000);
  const { health, groups, causes } = await bench.status();
  expect(health).toBe('at-risk');
  expect(groups[0].verdict).toMatchObject({
    outage: null,
    acceptsWrites: { value: true, source: 'a trial write' },
  });
  expect(causes[0].members).toEqual(bench.voters.map((name) => bench.addressOf(name)));
  expect(new Set(causes[0].evidence.map(({ value }) => value))).toEqual(new Set([false]));
  bench.observerLogin = {};
  expect((await bench.status()).groups[0].verdict).toMatchObject({
    outage: null,
    acceptsWrites: { value: null },
  });
});

test('protected mode is named, and not the passwords of the sentinels', async () => {
  const bench = started({}, (name) => (name === 'server-1' ? ['protected-mode yes'] : []));
  bench.world.advance(3000);
  const { causes } = await bench.status();
  expect(causes.filter(({ severity }) => severity !== 'advice')).toMatchObject([
    { title: expect.stringContaining('protected mode'), members: [bench.addressOf('server-1')] },
  ]);
  expect(JSON.stringify(causes)).not.toContain('auth-pass');
});

test('a dead master without persistence is not started before its replicas are safe', async () => {
  const bench = started({}, () => ['data-loss-guards no']);
  for (const name of ['sentinel-2', 'sentinel-3', 'server-1']) bench.world.kill(name);
  bench.world.advance(3000);
  const status = await bench.status();
  const starts = status.causes.flatMap(({ actions }) => actions);
  expect(starts).toContainEqual({
    kind: 'start',
    effect: 'discards',
    targets: [bench.addressOf('server-1')],
  });
  expect(flat(status)).toContain('its replicas would replace their data');
});

test('a repair that would erase the only copies comes after that warning, and is marked as a loss', async () => {
  const bench = started({}, (name) =>
    name.startsWith('server')
      ? [`user r on >r +ping +replconf +psync`, 'masteruser r', 'masterauth r', 'enable-debug-command yes']
      : [],
  );
  bench.call('server-1', 'SET', 'kept', '1');
  bench.world.advance(1000);
  bench.call('server-1', 'ACL', 'SETUSER', 'r', '-psync');
  bench.call('server-1', 'CLIENT', 'KILL', 'TYPE', 'replica');
  bench.call('server-1', 'FLUSHALL');
  bench.call('server-1', 'DEBUG', 'CHANGE-REPL-ID');
  bench.world.advance(3000);
  const status = await bench.status();
  expect(status.causes[0].title).toBe('A master may lack data that a replica has');
  const changes = status.causes
    .flatMap(({ actions }) => actions)
    .filter(({ effect }) => effect !== 'inspects');
  expect(changes).toContainEqual(
    expect.objectContaining({ effect: 'discards', args: expect.arrayContaining(['+psync']) }),
  );
  expect([...flawsOfWording(status)]).toEqual([]);
});

test('servers that follow each other are the cause, and not the sentinels', async () => {
  const bench = started();
  bench.call('server-1', 'REPLICAOF', ...bench.addressOf('server-2').split(':'));
  bench.world.advance(500);
  expect((await bench.status()).causes[0].title).toContain('follow each other');
});

test('a dead replica comes before the writes that it stops', async () => {
  const bench = started({}, (name) => (name.startsWith('server') ? ['min-replicas-to-write 2'] : []));
  bench.world.kill('server-3');
  bench.world.advance(3000);
  const { causes } = await bench.status();
  expect(causes.filter(({ severity }) => severity !== 'advice')).toMatchObject([
    { severity: 'down', members: [bench.addressOf('server-3')] },
  ]);
});

test.each([1, 2])(
  'the masterauth of %i replicas is the only cause of the writes that it stops',
  async (replicas) => {
    const bench = started({ login: 'password', replicas }, (name) =>
      name.startsWith('server') ? ['min-replicas-to-write 1'] : [],
    );
    for (const name of bench.servers.slice(1)) bench.call(name, 'CONFIG', 'SET', 'masterauth', 'old');
    const expectOnly = async (severity: string): Promise<void> => {
      const status = await bench.status();
      expect(status.causes.filter((cause) => cause.severity !== 'advice')).toMatchObject([
        { severity, title: 'A replica has a wrong masterauth or masteruser' },
      ]);
      expect(flat(status)).not.toContain('SET min-replicas-to-write');
    };
    // A single replica has no follower after a failover, whatever its login is.
    if (replicas > 1) await expectOnly('at-risk');
    bench.call('server-1', 'CLIENT', 'KILL', 'TYPE', 'replica');
    for (const waitMs of [500, 3000, 12_000]) {
      bench.world.advance(waitMs);
      await expectOnly('down');
    }
  },
);

test.each([{}, { shardCount: 2 }])(
  'a refused login at members with the options %j is no outage',
  async (options) => {
    const { virtualWorld } = formed({ members: [...'abc'], ...options });
    const result = await runVedetteIn(virtualWorld, ['status', 'a', '--user', 'ops', '--password', PASSWORD]);
    expect(result.status).toBe(1);
    expect(result.output).toMatch(/^AT RISK: A server rejects this command's password/);
    expect(result.output).not.toMatch(/DOWN|not ready|start the/);
  },
);

test('members have only one master name', async () => {
  const { virtualWorld } = formed({ members: [...'abc'] });
  const outputOf = async (command: string, name: string): Promise<string> =>
    (await runVedetteIn(virtualWorld, [command, 'a', '--name', name, '--password', PASSWORD])).output;
  for (const command of ['status', 'history'])
    expect(await outputOf(command, 'typo')).toMatch(/^vedette: a:6379 has no master named typo/);
  expect(await outputOf('status', 'mymaster')).toMatch(/^HEALTHY/);
});

test("the port of a member's server is named as such, and not as an outage", async () => {
  const { virtualWorld } = formed({ members: [...'abc'] });
  const { output } = await runVedetteIn(virtualWorld, ['status', 'a:16379', '--password', PASSWORD]);
  expect(output).toMatch(/^vedette: a:16379 is the port of a member's server/);
});

test('no advice lowers maxmemory or turns persistence off', async () => {
  const bench = started({}, (name) =>
    name === 'server-1'
      ? ['maxmemory 1gb', 'appendonly yes']
      : name.startsWith('server')
        ? ['maxmemory 128mb']
        : [],
  );
  const commands = (await bench.status()).causes.flatMap((cause) => cause.commands);
  expect(new Set(commands.map((command) => command.split('SET ')[1]))).toEqual(
    new Set(['maxmemory 1073741824', 'appendonly yes']),
  );
});

test('a stopped sentinel is not told to start members', async () => {
  const { virtualWorld } = new ServedWorld();
  virtualWorld.host('a');
  for (const port of [26379, 26380]) {
    const { status, output } = await runVedetteIn(virtualWorld, ['status', `a:${port}`]);
    expect([status, output.includes('vedette serve')]).toEqual([2, false]);
  }
});

test('members with different ports all keep theirs', async () => {
  const members = ['a:6379', 'b:6380', 'c:6381'];
  const world = new ServedWorld();
  for (const self of members) world.start(self[0], { members, self });
  untilReady(world, ['a', 'b', 'c']);
  const { output } = await runVedetteIn(world.virtualWorld, [
    'status',
    'a',
    '--json',
    '--password',
    PASSWORD,
  ]);
  expect((JSON.parse(output) as Status).served?.map(({ name }) => name)).toEqual(members);
});

test('a lost shard is one cause, without node ids and without --cluster fix', async () => {
  const members = [...'abcdef'];
  const world = formed({ members, shardCount: 2 });
  const lost = members.filter((host) => world.serverOf(host, 2) !== null);
  for (const host of lost) world.loseDisk(host);
  for (const host of lost) world.start(host);
  world.advance(15_000);
  const status = await statusAt(
    world,
    members.find((host) => !lost.includes(host))!,
  );
  expect(status.causes, printed(status)).toMatchObject([
    {
      severity: 'down',
      members: ['shard-2'],
      actions: [{ args: ['group', 'accept-loss', expect.any(String)], effect: 'discards' }],
    },
  ]);
  expect([...flawsOfWording(status)]).toEqual([]);
  expect(status.served).toHaveLength(members.length);
  expect(JSON.stringify(status)).not.toContain('--cluster fix');
});
