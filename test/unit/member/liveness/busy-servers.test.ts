/** Slow and endless commands at members with the default timeouts, in virtual time. */
import { describe, expect, test } from 'vitest';
import { ClientConnection } from '../../../../src/client/connection.js';
import { ReplyError, type Reply } from '../../../../src/client/reply.js';
import { headlineOf } from '../../../../src/operations/monitoring/status-headline.js';
import { assess } from '../../../../src/operations/monitoring/model/assess-topology.js';
import { scrapeTopology } from '../../../../src/operations/monitoring/web/metrics.js';
import type { VirtualProcess } from '../../../../src/base/platform/virtual/index.js';
import { addressOf, parseMemberName } from '../../../../src/member/model/member-list.js';
import { chargeCosts, costlyKey } from '../../../simulator/faults/command-costs.js';
import {
  FINITE_LOADS,
  FiniteLoad,
  LOAD_TAG,
  type FiniteLoadName,
} from '../../../simulator/serve/finite-loads.js';
import { makeHarmful } from '../../../simulator/faults/harmful-commands.js';
import { ServedClient } from '../../../simulator/serve/served-client.js';
import { PASSWORD, type ServedOptions, type ServedWorld } from '../../../simulator/serve/served-world.js';
import { readingsAt } from '../../../simulation/verdict/served-experiment.js';
import { formed, untilReady } from '../../../support/served-calls.js';

const GROUP: ServedOptions = { members: ['a', 'b', 'c'], downAfterMs: 3000, watchesMachines: true };
const WITNESS: ServedOptions = { ...GROUP, members: ['a', 'b'], witnesses: ['c'] };
const CLUSTER: ServedOptions = { ...GROUP, members: 'abcdefghi'.split(''), isCluster: true };
const LIMIT_MS = 90_000;
/** The timeout, and a pre-vote that waits for the silent master. */
const TIMEOUT_FAILOVER_MS = 3600;
/** The nodes of a new cluster still change their config epochs. */
const SETTLING_MS = 2000;
const COUNTER = `{${LOAD_TAG}}counter`;
const ENDLESS_KEY = costlyKey(LOAD_TAG, 3_600_000);
const ENDLESS_READ = ['LRANGE', ENDLESS_KEY, '0', '0'];
const LOOP = "while true do redis.call('LRANGE', KEYS[1], 0, 0) for i = 1, 20000 do end end";
const LOOP_KEYS = ['2', costlyKey(LOAD_TAG, 50), COUNTER];
const WRITING_LOOP = `redis.call('INCR', KEYS[2]) ${LOOP}`;
const COSTLY_SCRIPT = "redis.call('INCR', 'calls') return redis.call('LRANGE', KEYS[1], 0, 0)";

function charged(options: ServedOptions): ServedWorld {
  const world = formed(options);
  for (const host of options.members) chargeCosts(world.serverOf(host)!.server);
  return world;
}

let clientCount = 0;

/** A client of the proxy on a machine. Errors are shown by their texts. */
function connect(world: ServedWorld, host: string, port?: number) {
  const process = world.virtualWorld.createProcess(`busy-client-${++clientCount}`);
  const kind = world.machines.get(host)?.options.isCluster === true ? 'proxy' : 'clients';
  const address = { host, port: port ?? addressOf(parseMemberName(host), kind).port };
  const connection = new ClientConnection(process, { address });
  /** The returned function waits for the reply. */
  const send = (...args: string[]): (() => Reply) => {
    const replies: Reply[] = [];
    connection.ask(args, (error, reply) =>
      replies.push(error?.message ?? (reply instanceof ReplyError ? reply.message : reply)),
    );
    return () => {
      world.until(() => replies.length > 0, LIMIT_MS);
      return replies[0];
    };
  };
  const ask = (...args: string[]): Reply => send(...args)();
  expect(ask('AUTH', PASSWORD)).toBe('OK');
  return { send, ask, host: process.host.address };
}

function durationMs(world: ServedWorld, action: () => unknown): number {
  const beganMs = world.nowMs;
  action();
  return world.nowMs - beganMs;
}

function busyHost(world: ServedWorld): string {
  return world.masters.find(
    (host) => world.machine(host).member?.report.servers[0].busyHeartbeat !== undefined,
  )!;
}

function serverProcess(world: ServedWorld, host: string): VirtualProcess {
  return world.virtualWorld.process(`${host}/server`)!;
}

test.each([
  ['a group', GROUP, 28_000],
  ['a group with a witness', WITNESS, 9000],
  ['a cluster', CLUSTER, 7000],
])(
  'finite load changes no master of %s, fails no command, and leaves all members ready',
  (_, options, totalMs) => {
    const world = formed(options);
    const bystander = new ServedClient(world, `{${LOAD_TAG}}list`, () => ['a']);
    bystander.timeoutMs = LIMIT_MS;
    for (const name of Object.keys(FINITE_LOADS) as FiniteLoadName[]) {
      world.advance(1000);
      const load = new FiniteLoad(world, 'b', name, totalMs);
      const unready = (): string[] => options.members.filter((host) => !world.isReady(host));
      world.until(() => load.isOver || unready().length > 0, LIMIT_MS);
      expect([name, load.harm, bystander.errors, unready()]).toEqual([name, null, [], []]);
      load.close();
    }
  },
);

test('each of several slow commands of one client has the whole busy timeout', () => {
  const world = charged({ ...GROUP, busyTimeoutMs: 5000 });
  const { send } = connect(world, 'b');
  const replies = [1, 2, 3].map(() => send('LRANGE', costlyKey(LOAD_TAG, 4500), '0', '0'));
  expect([replies.map((reply) => reply()), world.masters]).toEqual([[[], [], []], ['a']]);
});

test('a write within the busy timeout keeps its master if the replicas need longer for it', () => {
  const world = formed(GROUP);
  // The load charges each server once more, so the replicas take twice as long.
  for (const host of ['b', 'c']) chargeCosts(world.serverOf(host)!.server);
  const load = new FiniteLoad(world, 'b', 'slow write', 28_000);
  world.until(() => load.isOver, 2 * LIMIT_MS);
  expect(load.harm).toBeNull();
});

test('a write is confirmed although its transfer to the replicas outlasts the timeout for confirmations', () => {
  const world = formed(GROUP);
  const { ask } = connect(world, 'a', addressOf(parseMemberName('a'), 'server').port);
  world.virtualWorld.network.socketBufferBytes = 8192;
  world.virtualWorld.network.setLatency(['a'], ['b', 'c'], 40);
  const write = (): void => expect(ask('SET', 'key', 'x'.repeat(3_000_000))).toBe('OK');
  expect(durationMs(world, write)).toBeGreaterThan(10_000);
});

test('a single member completes a command beyond the busy timeout, also a second time', () => {
  const { ask } = connect(charged({ ...GROUP, members: ['a'], busyTimeoutMs: 4000 }), 'a');
  expect([1, 2].map(() => ask('LRANGE', costlyKey(LOAD_TAG, 6000), '0', '0'))).toEqual([[], []]);
});

test('a busy timeout above the timeouts of replication and of a stuck server holds', () => {
  const world = formed({ ...GROUP, busyTimeoutMs: 90_000 });
  const load = new FiniteLoad(world, 'b', 'slow write', 80_000);
  world.until(() => load.isOver, 2 * LIMIT_MS);
  expect(load.harm).toBeNull();
});

describe.each([
  ['a group', GROUP],
  ['a cluster', CLUSTER],
])('in %s', (_, options) => {
  test.each<[string, number, (world: ServedWorld, host: string) => void]>([
    ['dead process', 250, (world, host) => world.killComponent(host, 'server')],
    ['silent machine', 700, (world, host) => world.losePower(host)],
    ['frozen server', TIMEOUT_FAILOVER_MS, (world, host) => serverProcess(world, host).pause()],
  ])('a %s is replaced within %i ms in the middle of a slow command', (_fault, limitMs, inflict) => {
    const world = charged(options);
    const { masters } = world;
    world.advance(SETTLING_MS);
    connect(world, 'b').send(...ENDLESS_READ);
    world.advance(6000);
    expect(world.masters).toEqual(masters);
    inflict(world, busyHost(world));
    world.until(() => world.masters.some((host) => !masters.includes(host)), limitMs);
  });

  test.each([100, 7000])(
    'SCRIPT KILL from a new client of a proxy ends a script after %i ms, and other clients only wait',
    (afterMs) => {
      const world = charged(options);
      const { masters } = world;
      const other = connect(world, 'a');
      const result = connect(world, 'b').send('EVAL', LOOP, ...LOOP_KEYS);
      world.advance(afterMs);
      const count = other.send('INCR', COUNTER);
      const { ask } = connect(world, 'c');
      expect([ask('CLIENT', 'SETINFO', 'lib-name', 'test'), ask('SCRIPT', 'KILL')]).toEqual(['OK', 'OK']);
      expect(result()).toMatch(/Script killed by user/);
      expect([count(), world.masters]).toEqual([1, masters]);
    },
  );

  test('an endless script that has written costs one master, and its retry is refused at another proxy', () => {
    const world = charged({ ...options, busyTimeoutMs: 5000 });
    const [first, second] = [connect(world, 'b'), connect(world, 'c')];
    const sha = first.ask('SCRIPT', 'LOAD', WRITING_LOOP) as string;
    const result = first.send('EVAL', WRITING_LOOP, ...LOOP_KEYS);
    world.advance(2000);
    expect(second.ask('SCRIPT', 'KILL')).toMatch(/^UNKILLABLE /);
    expect(durationMs(world, result)).toBeLessThan(4500);
    expect(result()).toMatch(/^STALLED The server was lost/);
    expect(second.ask('EVALSHA', sha, ...LOOP_KEYS)).toMatch(/^STALLED .* longer than --busy-timeout/);
    expect(second.ask('GET', COUNTER)).toBeNull();
  });

  test.each<[FiniteLoadName, number, RegExp]>([
    ['burst of reads', 3000, /mostly 'lrange', last from the client [0-9.]+:/],
    ['slow read', 5000, /running 'lrange' of the client [0-9.]+:/],
    ['slow script', 5000, /running 'eval' of the client [0-9.]+:/],
    ['slow write', 14_000, /replaying a slow write/],
  ])('the status and the metrics say "overloaded" during a %s', async (name, afterMs, reason) => {
    const world = formed(options);
    const load = new FiniteLoad(world, 'b', name, 12_000);
    world.advance(afterMs);
    const readings = await readingsAt(world, 'b');
    const status = assess(readings, ['vedette-cli']);
    expect(status.served?.map(({ state }) => state)).toContain('overloaded');
    expect(headlineOf(status, 0)[0]).toMatch(/^A server is overloaded/);
    expect(status.causes[0].reason).toMatch(reason);
    expect(await scrapeTopology(status, readings).text()).toMatch(
      /^vedette_overloaded\{.*command=.*client=.*\} 1$/m,
    );
    world.until(() => load.isOver, LIMIT_MS);
    world.advance(1500);
    const { served } = assess(await readingsAt(world, 'b'), ['vedette-cli']);
    expect(served?.filter(({ overload }) => overload !== undefined)).toEqual([]);
  });
});

test('a slow write gets its result if its master dies while the replicas replay it', () => {
  const world = charged(GROUP);
  const result = connect(world, 'b').send('MSET', costlyKey(LOAD_TAG, 8000), 'value');
  world.advance(10_000);
  world.losePower('a');
  // The replicas read the last heartbeats only after the replay, and their timeout begins then.
  expect(durationMs(world, result)).toBeLessThan(6000 + TIMEOUT_FAILOVER_MS);
  expect(result()).toBe('OK');
});

test('a command that keeps all masters of a cluster busy runs once on each', () => {
  const world = formed(CLUSTER);
  const { masters } = world;
  world.advance(SETTLING_MS);
  let runs = 0;
  for (const host of CLUSTER.members)
    makeHarmful(
      world.serverOf(host)!.server,
      'keys',
      () => undefined,
      () => runs++,
    );
  const { ask } = connect(world, 'b');
  expect([ask('KEYS', 'slow:7000'), runs]).toEqual([[], 3]);
  expect(world.masters).toEqual(masters);
});

test('SCRIPT KILL and a slow write work through a proxy without a member', () => {
  const world = charged(GROUP);
  const front = world.startSidecarProxy('front', GROUP);
  world.until(() => front.isReady, LIMIT_MS);
  const { send, ask } = connect(world, 'front');
  expect(ask('MSET', costlyKey(LOAD_TAG, 20_000), 'value')).toBe('OK');
  const result = send('EVAL', LOOP, ...LOOP_KEYS);
  world.advance(12_000);
  expect(connect(world, 'front').ask('SCRIPT', 'KILL')).toBe('OK');
  expect(result()).toMatch(/Script killed/);
  expect(front.proxy.counters.pauses).toBe(0);
});

test('an endless function that only reads is killed at the busy timeout, without a failover', () => {
  const world = charged({ ...GROUP, busyTimeoutMs: 5000 });
  const { ask } = connect(world, 'b');
  ask('FUNCTION', 'LOAD', `#!lua name=jobs\nredis.register_function('loop', function(KEYS) ${LOOP} end)`);
  expect(ask('FCALL', 'loop', ...LOOP_KEYS)).toMatch(/Script killed/);
  expect(ask('FCALL', 'loop', ...LOOP_KEYS)).toMatch(/^STALLED /);
  world.advance(4000);
  expect(world.masters).toEqual(['a']);
});

test("other clients get BUSY after the operator's busy-reply-threshold", () => {
  const world = charged({ ...GROUP, directives: ['busy-reply-threshold 2000'] });
  const { ask } = connect(world, 'c');
  connect(world, 'b').send('EVAL', LOOP, ...LOOP_KEYS);
  world.advance(100);
  expect(durationMs(world, () => expect(ask('GET', 'key')).toMatch(/^BUSY /))).toBeGreaterThan(1800);
});

test.each<[string, Partial<ServedOptions>, number]>([
  ['--busy-timeout', { busyTimeoutMs: 5000 }, 6000],
  ['--down-after', { watchesMachines: false }, TIMEOUT_FAILOVER_MS],
])(
  'a call that exceeds %s is refused for a while, but not with other arguments or from another user',
  (setting, times, limitMs) => {
    const world = formed({ ...GROUP, ...times });
    chargeCosts(world.serverOf('a')!.server);
    const [{ ask }, other] = [connect(world, 'b'), connect(world, 'c')];
    expect([
      ask('ACL', 'SETUSER', 'other', 'on', '>word', '~*', '+@all'),
      other.ask('AUTH', 'other', 'word'),
    ]).toEqual(['OK', 'OK']);
    expect(durationMs(world, () => expect(ask(...ENDLESS_READ)).toMatch(/^STALLED /))).toBeLessThan(limitMs);
    expect(ask(...ENDLESS_READ)).toContain(`longer than ${setting}`);
    expect([ask('LRANGE', ENDLESS_KEY, '0', '1'), other.ask(...ENDLESS_READ)]).toEqual([[], []]);
    world.advance(50_000);
    expect(connect(world, world.masters[0], 16379).ask(...ENDLESS_READ)).toMatch(/^STALLED /);
    world.advance(12_000);
    expect(ask(...ENDLESS_READ)).toEqual([]);
  },
);

test.each([
  ['a group', GROUP],
  ['a cluster', CLUSTER],
])('constant-time commands that are slow, as on a huge value, change no master of %s', (_, options) => {
  const world = formed(options);
  const { masters } = world;
  world.advance(SETTLING_MS);
  for (const host of options.members)
    for (const name of ['append', 'get', 'getdel'])
      makeHarmful(world.serverOf(host)!.server, name, () => undefined);
  const { ask } = connect(world, 'b');
  const [key, value] = ['slow:8000', 'x'.repeat(200_000)];
  expect([ask('APPEND', key, value), world.masters]).toEqual([value.length, masters]);
  for (const name of ['GET', 'GETDEL'])
    expect([ask(name, key) === value, world.masters]).toEqual([true, masters]);
});

test.each<[string, Partial<ServedOptions>, (key: string) => string[][]]>([
  ['script', { busyTimeoutMs: 4000 }, (key) => [['EVAL', COSTLY_SCRIPT, '1', key]]],
  ['function', { busyTimeoutMs: 4000 }, (key) => [['FCALL', 'costly', '1', key]]],
  [
    'script in a transaction',
    { busyTimeoutMs: 4000 },
    (key) => [['MULTI'], ['EVAL', COSTLY_SCRIPT, '1', key], ['EXEC']],
  ],
  ['command under --down-after', { watchesMachines: false }, (key) => [['LRANGE', key, '0', '0']]],
])('a %s that has cost two masters is refused with any arguments', (_, times, commandsFor) => {
  const world = formed({ ...GROUP, ...times });
  const [{ ask }, other] = [connect(world, 'b'), connect(world, 'c')];
  ask('ACL', 'SETUSER', 'other', 'on', '>word', '~*', '+@all');
  expect(other.ask('AUTH', 'other', 'word')).toBe('OK');
  ask(
    'FUNCTION',
    'LOAD',
    `#!lua name=jobs
     redis.register_function('costly', function(KEYS) ${COSTLY_SCRIPT} end)
     redis.register_function('cheap', function() return 1 end)`,
  );
  const call = (key: string, asker = ask): string =>
    JSON.stringify(commandsFor(key).map((words) => asker(...words)));
  const success = call('harmless');
  for (const attempt of [1, 2]) {
    world.advance(5000);
    untilReady(world, GROUP.members);
    expect(call('harmless')).toBe(success);
    chargeCosts(world.serverOf(world.masters[0])!.server);
    expect(call(costlyKey(LOAD_TAG, 3_600_000 + attempt))).toMatch(/STALLED The server was lost/);
  }
  expect(call('harmless')).toMatch(/STALLED .* with any arguments/);
  expect(call('harmless', other.ask)).toBe(success);
  expect([ask('FCALL', 'cheap', '0'), ask('MULTI'), ask('EVAL', 'return 1', '0'), ask('EXEC')]).toEqual([
    1,
    'OK',
    'QUEUED',
    [1],
  ]);
  world.advance(60_000);
  expect(call('harmless')).toBe(success);
});

test('the quarantine of a transaction spares other transactions', () => {
  const world = charged({ ...GROUP, busyTimeoutMs: 4000 });
  const { ask } = connect(world, 'b');
  const transact = (words: string[]): Reply => (ask('MULTI'), ask(...words), ask('EXEC'));
  expect(transact(ENDLESS_READ)).toMatch(/^EXECABORT STALLED /);
  expect(transact(ENDLESS_READ)).toMatch(/^EXECABORT .*--busy-timeout/);
  expect(transact(['INCR', COUNTER])).toEqual([1]);
});

test('a master that is replaced during a script keeps none of its writes', () => {
  const world = charged(GROUP);
  const { runId } = world.serverOf('a')!.server;
  connect(world, 'b').send('EVAL', WRITING_LOOP, ...LOOP_KEYS);
  world.advance(2000);
  const resume = world.freeze('a');
  world.advance(2000);
  resume();
  world.until(() => world.serverOf('a')?.server.runId !== runId, 3000);
  world.advance(500);
  untilReady(world, GROUP.members);
  expect(GROUP.members.map((host) => connect(world, host, 16379).ask('GET', COUNTER))).toEqual([
    null,
    null,
    null,
  ]);
});

test('a rewrite of the log does not begin in the middle of a script', () => {
  const world = charged(GROUP);
  const { send } = connect(world, 'a', 16379);
  world.advance(2000);
  send('BGREWRITEAOF');
  send('EVAL', WRITING_LOOP, ...LOOP_KEYS);
  world.advance(4000);
  expect(connect(world, 'b', 16379).ask('GET', COUNTER)).toBeNull();
});

test.each([
  ['stays if its own commands use up', 15, true],
  ['is replaced if a neighbor uses up', 1, false],
])('a master %s its CPU quota', (_, cpuMsPerPeriod, stays) => {
  const world = formed(GROUP);
  world.virtualWorld.host('a').cpuQuotaCores = 0.2;
  world.starve(() => {
    serverProcess(world, 'a').compute(cpuMsPerPeriod);
    return ['a'];
  }, 70_000);
  expect(world.masters.includes('a')).toBe(stays);
});
