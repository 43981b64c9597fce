/** The load of whole members in virtual time, and their tools at full servers. */
import { expect, onTestFinished, test } from 'vitest';
import { WorkloadReader } from '../../../../../src/operations/monitoring/load/workload-reader.js';
import { assess } from '../../../../../src/operations/monitoring/model/assess-topology.js';
import { printableData } from '../../../../../src/client/printable-text.js';
import { TopologySurvey } from '../../../../../src/operations/monitoring/reading/topology-survey.js';
import { scrapeCommandInfo } from '../../../../../src/operations/monitoring/web/command-metrics.js';
import { Scrape } from '../../../../../src/operations/monitoring/web/metrics.js';
import { makeHarmful } from '../../../../simulator/faults/harmful-commands.js';
import { PASSWORD, type ServedWorld } from '../../../../simulator/serve/served-world.js';
import { targetOfMembers } from '../../../../../src/operations/monitoring/reading/member-probe-target.js';
import { fetchMembersLoad } from '../../../../../src/apps/vedette/serve/member-load-query.js';
import { settled, statusAt } from '../../../../simulation/verdict/served-experiment.js';
import { printed } from '../../../../support/printed-status.js';
import { call, connect, formed, restart, THREE, untilReady } from '../../../../support/served-calls.js';

/** Reads as the page of the first host does. */
async function readerOf(
  world: ServedWorld,
  hosts = THREE.members,
  showsKeys = true,
): Promise<WorkloadReader> {
  const process = world.virtualWorld.createProcess(`page-${world.nowMs}`);
  const reports = hosts.map((host) => world.machine(host).member!.report);
  const survey = new TopologySurvey(process, {
    ...targetOfMembers(reports[0].list, { password: PASSWORD }, () => reports),
    serverCredentials: world.machine(hosts[0]).member!.observerLogin!,
    queryMembersLoad: () => fetchMembersLoad(process, [PASSWORD], reports),
  });
  onTestFinished(() => survey.close());
  const status = assess(await settled(world, survey.readAll()), []);
  return new WorkloadReader(process, { survey, status }, () => showsKeys);
}

function client(world: ServedWorld, host: string, name: string, port?: number) {
  const ask = connect(world, host, port);
  ask('HELLO', '2', 'AUTH', 'default', PASSWORD, 'SETNAME', name);
  return ask;
}

function slowDown(world: ServedWorld, hosts = THREE.members): void {
  for (const host of hosts) makeHarmful(world.serverOf(host)!.server, 'append', () => undefined);
}

async function slowLogAt(world: ServedWorld, host: string, password = PASSWORD) {
  const process = world.virtualWorld.createProcess(`tool-${world.nowMs}`);
  const asked = fetchMembersLoad(process, [password], [world.machine(host).member!.report]);
  return (await settled(world, asked)).slowLog?.map(({ words }) => words.join(' '));
}

test('the load names the command and the clients that take the time, and has the waits at all proxies', async () => {
  const world = formed();
  const front = world.startSidecarProxy('front', THREE);
  world.until(() => front.isReady, 5000);
  slowDown(world);
  const shop = client(world, 'a', 'shop');
  shop('APPEND', 'slow:200', 'before the look');
  world.advance(1000);
  const reader = await readerOf(world);
  expect(await settled(world, reader.read())).toMatchObject({ clients: [], notes: [] });
  for (let count = 0; count < 20; count++) shop('GET', 'key');
  shop('BLPOP', 'list', '1');
  const report = client(world, 'front', 'report');
  report('APPEND', 'slow:60', 'x');
  report('QUIT');
  world.advance(1500);
  const { commands, clients, waits, periodMs } = await settled(world, reader.read());
  expect(commands[0].name).toBe('append');
  expect(clients).toMatchObject([
    { name: 'report', connections: 0 },
    { name: 'shop', connections: 1 },
  ]);
  expect(clients[0].busyShare * periodMs).toBeCloseTo(60, -1);
  expect(waits!.proxies).toBe(4);
  expect(waits!.buckets.filter(({ upToMs, commands }) => upToMs! > 50 && commands > 0)).toMatchObject([
    { commands: 1 },
  ]);
});

test('the slow log has each write once, outlives a failover and a rolling restart, and ends with SLOWLOG RESET', async () => {
  const world = formed();
  slowDown(world);
  const [master] = world.masters;
  call(world, 'a', 'APPEND', 'slow:20', 'first');
  world.advance(300);
  world.losePower(master);
  call(
    world,
    THREE.members.find((host) => host !== master)!,
    'APPEND',
    'slow:20',
    'second',
  );
  world.start(master);
  untilReady(world, THREE.members);
  for (const host of THREE.members) restart(world, host, THREE);
  for (const host of THREE.members)
    expect(await slowLogAt(world, host)).toEqual(['APPEND slow:20 second', 'APPEND slow:20 first']);
  call(world, 'a', 'SLOWLOG', 'RESET');
  world.advance(1500);
  for (const host of THREE.members) expect(await slowLogAt(world, host)).toEqual([]);
});

test('the questions of the tools push no command out of the slow log', async () => {
  const world = formed();
  slowDown(world);
  call(world, 'a', 'APPEND', 'slow:20', 'x');
  client(world, 'a', 'vedette-observer', 16379)('APPEND', 'slow:20', 'in place of a slow INFO');
  world.advance(1500);
  expect(await slowLogAt(world, 'b')).toEqual(['APPEND slow:20 x']);
});

test('a key that looks like an escape is shown differently from the bytes of that escape', () => {
  expect(['\xff\0', '\\xff\\x00'].map(printableData)).toEqual(['\\xff\\x00', '\\\\xff\\\\x00']);
});

test('a script of many quick commands is in the slow log, also one that was suspended', () => {
  const world = formed({ members: ['a'], directives: ['busy-reply-threshold 100'] });
  slowDown(world, ['a']);
  const ask = client(world, 'a', 'shop');
  const script = "for i = 1, ARGV[1] do redis.call('APPEND', 'slow:2', 'x') end for i = 1, 1e5 do end";
  for (const calls of ['10', '100']) ask('EVAL', script, '0', calls);
  const entries = world.serverOf('a')!.server.commandLogs.slow.latest(-1);
  expect(entries.map(({ args, amount }) => [args[3], Math.floor(amount / 10_000)])).toEqual([
    ['100', 20],
    ['10', 2],
  ]);
});

test('keys and arguments reach no wrong password, and no page that is not meant to show them', async () => {
  const world = formed();
  slowDown(world);
  call(world, 'a', 'APPEND', 'slow:20', 'private');
  const reader = await readerOf(world, THREE.members, false);
  expect(reader.searchKeys()).toBeNull();
  expect((await settled(world, reader.read())).slowLog).toMatchObject([{ words: ['APPEND'] }]);
  expect(await slowLogAt(world, 'a', 'wrong')).toBeUndefined();
});

test('the largest keys of all databases are searched at a replica, and are printable', async () => {
  const world = formed();
  const ask = client(world, 'a', 'shop');
  ask('EVAL', "for i = 1, 900 do redis.call('SET', i, ('x'):rep(i)) end", '0');
  ask('SELECT', '3');
  ask('RPUSH', '\x1b[2J\xff', 'x'.repeat(50_000));
  const search = (await readerOf(world)).searchKeys()!;
  await settled(world, search.ended);
  const { keys, servers } = search.result;
  expect(search.result).toMatchObject({ isRunning: false, scannedKeys: 901, problems: [] });
  expect(keys[0]).toMatchObject({ key: '\\x1b[2J\\xff', database: 3, type: 'list' });
  expect(keys.filter(({ key }) => Number(key) > 750)).toHaveLength(19);
  expect(THREE.members.filter((host) => !world.masters.includes(host))).toContain(servers[0]);
});

test('the load of a cluster is that of all its shards', async () => {
  const members = [...'abcdefghi'];
  const world = formed({ members, isCluster: true });
  slowDown(world, members);
  const ask = client(world, 'a', 'shop', 7379);
  const reader = await readerOf(world, members);
  await settled(world, reader.read());
  for (const tag of 'abc') ask('APPEND', `slow:20:{${tag}}`, 'x');
  world.advance(1000);
  await settled(world, reader.searchKeys()!.ended);
  const { slowLog, memory, largestKeys, waits, clients } = await settled(world, reader.read());
  expect(new Set(slowLog.map(({ server }) => server)).size).toBe(3);
  expect(memory.map(({ keys }) => keys)).toEqual([1, 1, 1]);
  expect(largestKeys).toMatchObject({ keys: { length: 3 }, problems: [] });
  expect(waits!.buckets.reduce((sum, { commands }) => sum + commands, 0)).toBe(3);
  expect(clients[0]).toMatchObject({ name: 'shop', connections: 3 });
});

test('the series of commands and errors have a bound', async () => {
  const lines = Array.from({ length: 500 }, (_, index): [string, string][] => [
    [`cmdstat_c${index}`, `calls=2,usec=${index},rejected_calls=0,failed_calls=1`],
    [`latency_percentiles_usec_c${index}`, 'p1=1,p2=1,p3=1,p50=1,p99.9=7,p100=8'],
    [`errorstat_E${'R'.repeat(index)}`, 'count=1'],
    [`errorstat_key${index}`, 'count=9'],
  ]);
  const scrape = new Scrape();
  scrapeCommandInfo(scrape, 'a"b', new Map(lines.flat()));
  const series = (await scrape.text()).match(/^redis_.*/gm)!;
  expect(series).toHaveLength(572);
  expect(series).toContain('redis_commands_duration_seconds_total{addr="a\\"b",cmd="c499"} 0.000499');
  expect(series).toContain('redis_latency_percentiles_usec{addr="a\\"b",cmd="c499",quantile="99.9"} 7');
  expect(series.join()).not.toContain('key');
});

test('full servers let status in, and a limited number of clients with its name', async () => {
  const world = formed();
  const ask = client(world, 'a', 'shop');
  ask('CONFIG', 'SET', 'maxclients', '1');
  const status = await statusAt(world, 'a');
  expect(status.members.filter(({ problem }) => problem !== null)).toEqual([]);
  expect(printed(status)).toContain('maxclients');
  const enters = (name: string) => client(world, world.masters[0], name, 16379)('DBSIZE') === 0;
  expect(enters('shop')).toBe(false);
  expect(Array.from({ length: 40 }, () => enters('vedette-observer')).filter(Boolean)).toHaveLength(32);
});

test.each(['file', 'command'])(
  'at full memory status advises a CONFIG SET that helps: limit by %s',
  async (way) => {
    const world = formed({ ...THREE, directives: way === 'file' ? ['maxmemory 8mb'] : [] });
    const ask = client(world, 'a', 'shop');
    if (way === 'command') ask('CONFIG', 'SET', 'maxmemory', '8mb');
    ask('SETRANGE', 'large', '9000000', 'x');
    expect(ask('SET', 'key', 'value')).toBe('OOM');
    const text = printed(await statusAt(world, 'a'));
    expect(text).not.toMatch(/restart/i);
    const [, host, port, command] = /-h (\S+) -p (\d+) (CONFIG SET .*)/.exec(text)!;
    expect(client(world, host, 'operator', Number(port))(...command.split(' '))).toBe('OK');
    expect(ask('SET', 'key', 'value')).toBe('OK');
  },
);

test('status names full memory also when the servers take no more clients', async () => {
  const world = formed();
  const ask = client(world, 'a', 'shop');
  ask('SETRANGE', 'large', '9000000', 'x');
  ask('CONFIG', 'SET', 'maxmemory', '8mb', 'maxclients', '1');
  const text = printed(await statusAt(world, 'a')).replace(/\s+/g, ' ');
  expect(text).toMatch(/CONFIG SET maxmemory \d+mb/);
  expect(text).toContain('A server has reached maxclients');
});
