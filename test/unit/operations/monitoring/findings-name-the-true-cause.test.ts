/** Single states of a group in virtual time: the findings name the true cause, and the checks of members do no harm. */
import { expect, test } from 'vitest';
import { ReplyError } from '../../../../src/client/reply.js';
import { AdviceWriter } from '../../../../src/operations/monitoring/model/advice/advice-writer.js';
import { Bench, NAME, type Layout } from '../../../simulation/verdict/bench.js';

function started(layout: Partial<Layout> = {}): Bench {
  const usual = { mode: 'sentinel', isDurable: false, isFast: false, replicas: 2, voters: 3 } as const;
  const bench = new Bench({ ...usual, login: 'users', hosts: null, ...layout }, 1);
  bench.start(() => []);
  return bench;
}

async function codesOf(bench: Bench): Promise<string[]> {
  return (await bench.status()).findings.map(({ severity, code }) => `${severity} ${code}`);
}

test.each([
  ['sentinel', null],
  ['sentinel', 1],
  ['sentinel', 3],
  ['cluster', null],
  ['cluster', 1],
] as const)(
  'a correct %s topology on %s hosts is healthy, and the trials leave nothing behind',
  async (mode, hosts) => {
    const bench = started({ mode, hosts });
    expect((await bench.status()).groups[0].verdict).toMatchObject({ health: 'healthy', unchecked: [] });
    for (const name of bench.servers) {
      expect(bench.call(name, 'DBSIZE')).toBe(0);
      expect(bench.call(name, 'ACL', 'LOG')).toEqual([]);
    }
    const files = bench.names.flatMap((name) => bench.hostOf(name).disk.list(`/${name}`));
    expect(files.filter((file) => file.includes('.tmp'))).toEqual([]);
  },
);

test('a majority of the sentinels on the host of the master is a risk', async () => {
  expect(await codesOf(started({ hosts: 2 }))).toContain('at-risk shared-host');
});

test('a wrong auth-pass is named as the cause, and the sentinels do not flood the servers', async () => {
  const bench = started();
  for (const name of bench.voters) bench.call(name, 'SENTINEL', 'SET', NAME, 'auth-pass', 'wrong');
  bench.world.advance(15_000);
  const codes = await codesOf(bench);
  expect(codes).toContain('advice passwords-differ');
  expect(codes).not.toContain('advice unreachable-address');
  const [, refused] = /errorstat_NOAUTH:count=(\d+)/.exec(
    String(bench.call('server-1', 'INFO', 'errorstats')),
  )!;
  expect(Number(refused)).toBeLessThan(2000);
});

test('SENTINEL CKFAILOVER tells refusals by code, and changes no role at a replica that refuses MULTI', () => {
  const bench = started();
  bench.call('server-2', 'ACL', 'SETUSER', 'sentinel', '-multi');
  bench.call('server-3', 'ACL', 'SETUSER', 'sentinel', '-slaveof');
  const rows = bench.call('sentinel-1', 'SENTINEL', 'CKFAILOVER', NAME) as string[][];
  expect(Object.fromEntries(rows.map((row) => [row[3], row[5]]))).toEqual({
    '/sentinel-1/sentinel.conf': 'ok',
    [bench.addressOf('server-2')]: 'ok',
    [bench.addressOf('server-3')]: 'denied',
  });
  expect(bench.call('server-2', 'INFO', 'replication')).toContain(`master_port:${bench.portOf('server-1')}`);
  expect(bench.call('sentinel-1', 'SENTINEL', 'CKFAILOVER', NAME, 'soon')).toBeInstanceOf(ReplyError);
});

test('the documented health check passes at a durable master that waits for its replicas', () => {
  const bench = started({ isDurable: true });
  for (const name of bench.names) bench.world.kill(name);
  bench.world.restart('server-1');
  bench.world.advance(1000);
  expect(bench.call('server-1', 'PING')).toBeInstanceOf(ReplyError);
  expect(bench.call('server-1', 'CLIENT', 'ID')).toBeTypeOf('number');
});

test.each([
  [
    'CONFIG SET min-replicas-to-write 5',
    /min-replicas-to-write is 5, and the group has 2/,
    /SET min-replicas-to-write 1$/,
  ],
  ['CLIENT PAUSE 600000 WRITE', /CLIENT PAUSE/, /CLIENT UNPAUSE$/],
])('after %s the finding has the command that undoes it', async (order, reason, command) => {
  const bench = started({ mode: 'cluster' });
  bench.call('server-1', ...order.split(' '));
  expect((await bench.status()).findings.find(({ code }) => code === 'master-down')).toMatchObject({
    reason: expect.stringMatching(reason),
    commands: [expect.stringMatching(command)],
  });
});

test('a host name with blanks stays one word of a command', () => {
  const shell = new AdviceWriter(['vedette-cli'], { mode: 'sentinel', byAddress: new Map() });
  expect(shell.at({ address: 'a -p b ; c:1' }, 'PING').line).toBe("vedette-cli -h 'a -p b ; c' -p 1 PING");
});

test.each([
  { isDurable: false, isFast: false, cutOff: 'server-3', other: 'server-2' },
  { isDurable: false, isFast: true, cutOff: 'server-2', other: 'server-3' },
  { isDurable: true, isFast: false, cutOff: 'server-3', other: 'server-2' },
  { isDurable: true, isFast: true, cutOff: 'server-2', other: 'server-3' },
])('a replica that reaches too few masters leaves the votes to the other one: %o', async (setup) => {
  const { isDurable, isFast, cutOff, other } = setup;
  const bench = started({ mode: 'cluster', isDurable, isFast });
  // The other masters have no replicas, and would get one of these.
  for (const name of bench.servers)
    bench.call(name, 'CONFIG', 'SET', 'cluster-allow-replica-migration', 'no');
  bench.network.partition([cutOff], ['master-1']);
  bench.world.advance(3000);
  expect((await bench.status()).groups[0].verdict).toMatchObject({
    health: isDurable ? 'at-risk' : 'healthy',
    successor: bench.addressOf(other),
  });
  bench.world.kill('server-1');
  bench.world.advance(4000);
  expect(bench.master).toBe(other);
  expect(bench.asClient('SET', 'after', '1')).toBe('OK');
});

test.each(['cluster', 'sentinel'] as const)(
  'durable replicas that do not reach each other cannot take over: %s',
  async (mode) => {
    const bench = started({ mode, isDurable: true });
    expect((await bench.status()).groups[0].verdict).toMatchObject({ health: 'healthy', unchecked: [] });
    bench.network.partition(['server-2'], ['server-3']);
    bench.world.advance(3000);
    const { obstacle } = (await bench.status()).groups[0].verdict;
    expect(obstacle).toContain(`it does not reach ${bench.addressOf('server-3')}`);
    bench.world.kill('server-1');
    bench.world.advance(5000);
    expect(bench.asClient('SET', 'after', '1')).not.toBe('OK');
    for (const name of ['server-2', 'server-3']) expect(bench.call(name, 'INFO')).toContain('role:slave');
  },
);

test('a durable group is not healthy if the links between its replicas may not be tried', async () => {
  const bench = started({ isDurable: true });
  for (const name of bench.servers) bench.call(name, 'ACL', 'SETUSER', 'default', '-config|ckfailover');
  expect((await bench.status()).groups[0].verdict).toMatchObject({
    health: 'at-risk',
    unchecked: [expect.stringContaining('reaches the other replicas')],
  });
});

test('the election of a replica whose durable master cannot acknowledge is not told as an order', () => {
  const bench = started({ mode: 'cluster', isDurable: true });
  const history = (): string => JSON.stringify(bench.call(bench.master!, 'CLUSTER', 'HISTORY'));
  bench.network.partition(['server-1'], ['server-2', 'server-3']);
  bench.world.untilHolds(() => bench.master !== null && bench.master !== 'server-1');
  expect(history()).toContain('wins epoch');
  expect(history()).not.toContain('acts on an admin command');
});

test('a stale masterauth is named as the cause why a durable group has no successor', async () => {
  const bench = started({ isDurable: true });
  for (const name of bench.servers) bench.call(name, 'CONFIG', 'SET', 'masterauth', 'wrong');
  const finding = (await bench.status()).findings.find(({ code }) => code === 'no-successor');
  expect(finding?.reason).toContain('refuses its masteruser or masterauth');
  expect(finding?.commands[0]).toContain('CONFIG SET masterauth PASSWORD');
});

test('the time of a failover follows the timeout of the slowest master that it needs', async () => {
  const bench = started({ mode: 'cluster' });
  bench.call('master-1', 'CONFIG', 'SET', 'cluster-node-timeout', 3_600_000);
  expect((await bench.status()).groups[0].verdict.takesMs).toBeGreaterThan(3_600_000);
});

test('a durable master whose replicas have just returned is not said to refuse the password of the sentinels', async () => {
  const bench = started({ isDurable: true });
  const { network } = bench.world.virtualWorld;
  const [master, ...replicas] = bench.servers;
  network.partition(replicas, [master, ...bench.voters]);
  bench.world.advance(10_000);
  // The sentinels keep the refusals of that time as their last news.
  network.heal();
  network.partition(bench.voters, bench.servers);
  bench.world.advance(3000);
  expect(bench.call(master, 'PING')).toBe('PONG');
  expect(await codesOf(bench)).not.toContain('advice passwords-differ');
});
