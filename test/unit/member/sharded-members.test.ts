/** Members with `--shards`, whose layout stays as it was formed. */
import { expect, test, vi } from 'vitest';
import { copyDirectory } from '../../simulator/serve/mistakes.js';
import { PASSWORD, ServedWorld } from '../../simulator/serve/served-world.js';
import { ClientConnection } from '../../../src/client/connection.js';
import { awaitedStartingMember, decideStop } from '../../../src/member/decisions/shutdown-order.js';
import { shortName } from '../../../src/member/model/member-list.js';
import { call, formed, LIMIT_MS, restart } from '../../support/served-calls.js';
import {
  callShard,
  changeLayout,
  FOUR_SHARDS,
  layoutAt,
  QUARTER_KEYS,
  TWO_SHARDS,
  untilConverged,
  whileWriting,
} from '../../support/sharded-group.js';

const { members } = FOUR_SHARDS;
const SHARDS = [1, 2, 3, 4];

function masterCounts(world: ServedWorld): number[] {
  return members
    .map((host) => SHARDS.filter((shard) => world.mastersOf(shard).includes(host)).length)
    .sort((a, b) => a - b);
}

test.each([1, 4])(
  'three members form %i shards, and serve all keys at the port for clients',
  (shardCount) => {
    const world = formed({ ...FOUR_SHARDS, shardCount });
    expect(QUARTER_KEYS.map((key) => call(world, 'a', 'SET', key, key))).toEqual(['OK', 'OK', 'OK', 'OK']);
    expect(call(world, 'c', 'MGET', ...QUARTER_KEYS)).toEqual(QUARTER_KEYS);
    for (const shard of SHARDS.slice(0, shardCount))
      expect(callShard(world, world.mastersOf(shard)[0], shard, 'DBSIZE')).toBe(4 / shardCount);
    expect(members.flatMap((host) => world.conditionsOf(host))).toEqual([]);
  },
);

test('the machine with all masters may lose power, and the masters are spread again after its return', () => {
  const world = formed(FOUR_SHARDS);
  expect(masterCounts(world)).toEqual([1, 1, 2]);
  world.advance(2000);
  for (const shard of SHARDS)
    if (world.mastersOf(shard)[0] !== 'a') callShard(world, 'a', shard, 'CLUSTER', 'FAILOVER');
  world.advance(2000);
  expect(masterCounts(world)).toEqual([0, 0, 4]);
  for (const { maxPauseMs } of whileWriting(world, 'b', () => world.losePower('a')))
    expect(maxPauseMs).toBeLessThan(1200);
  whileWriting(world, 'b', () => {
    world.start('a');
    world.until(() => masterCounts(world).join() === '1,1,2', LIMIT_MS);
  });
});

test('a rolling restart with another --shards fails no write, and keeps the layout', () => {
  const world = formed(TWO_SHARDS);
  for (const [index, host] of members.entries())
    whileWriting(world, members[(index + 1) % 3], () => restart(world, host, FOUR_SHARDS));
  expect(layoutAt(world, 'a').shards).toHaveLength(2);
});

test('a directory keeps its kind of group', () => {
  const [sharded, plain] = [formed(TWO_SHARDS), formed()];
  for (const world of [sharded, plain]) world.kill('a');
  sharded.start('a', { members });
  plain.start('a', TWO_SHARDS);
  expect(sharded.machine('a').failure?.message).toContain('give --shards 2');
  expect(plain.machine('a').failure?.message).toContain('was set up without --shards');
});

test('a shard whose servers keep exiting stops neither its members, nor other shards, nor changes of users', () => {
  const world = formed(TWO_SHARDS);
  world.onSpawn = (_, { name, host }) => {
    if (name.endsWith('shard-1'))
      world.virtualWorld.scheduleAt(world.nowMs + 10, null, () =>
        world.killComponent(host.name, 'server', 1),
      );
  };
  for (const host of members) world.killComponent(host, 'server', 1);
  world.advance(10_000);
  expect(members.map((host) => world.isReady(host))).toEqual([true, true, true]);
  expect(world.conditionsOf('a').join()).toContain('shard-1: At a:6379 the server');
  restart(world, 'c', TWO_SHARDS);
  expect(call(world, 'c', 'SET', QUARTER_KEYS[3], 'value')).toBe('OK');
  expect(call(world, 'c', 'ACL', 'SETUSER', 'app', 'on', '>word', '+@all')).toBe('OK');
  world.onSpawn = () => undefined;
  untilConverged(world, members);
  expect(callShard(world, 'b', 1, 'AUTH', 'app', 'word')).toBe('OK');
});

test('a new shard that has no master yet does not hold up a change of users', () => {
  const world = formed({ ...TWO_SHARDS, shardCount: 1 });
  world.losePower('c');
  expect(changeLayout(world, 'a', 2)).toBeNull();
  world.advance(3000);
  expect(call(world, 'b', 'ACL', 'SETUSER', 'app', 'on')).toBe('OK');
});

test('a change of users reaches the other shards while one has lost most of its machines', () => {
  const all = [...'abcdef'];
  const world = formed({ ...TWO_SHARDS, members: all });
  const [[survivor, ...lost], others] = layoutAt(world, 'a').shards.map((shard) =>
    shard.members.map(shortName),
  );
  for (const host of lost) world.losePower(host);
  world.advance(5000);
  // Those machines may only be cut off, and then still serve their shard with the former users.
  expect(call(world, survivor, 'ACL', 'SETUSER', 'app', 'on', '>word')).toBe('INCOMPLETE');
  for (const host of others) expect(callShard(world, host, 2, 'AUTH', 'app', 'word')).toBe('OK');
});

test('concurrent changes of one user at several servers all stay, also while a machine is down', () => {
  const world = formed(TWO_SHARDS);
  whileWriting(world, 'b', () => world.losePower('a'));
  const process = world.virtualWorld.createProcess('administrator');
  const addresses = ['b', 'c'].flatMap((host) => [16379, 16399].map((port) => ({ host, port })));
  const replies: unknown[] = [];
  for (const [index, address] of addresses.entries())
    new ClientConnection(process, { address, password: PASSWORD }).ask(
      ['ACL', 'SETUSER', 'app', `~key${index}`],
      (error, reply) => replies.push(error ?? reply),
    );
  world.until(() => replies.length === 4, LIMIT_MS);
  expect(replies).toEqual(['OK', 'OK', 'OK', 'OK']);
  expect(String(callShard(world, 'c', 2, 'ACL', 'GETUSER', 'app')).match(/~key\d/g)).toHaveLength(4);
});

test('the secret changes under writes', () => {
  const world = formed(TWO_SHARDS);
  const isChanging = (host: string): boolean => world.machine(host).member!.report.access!.isChangingSecret;
  whileWriting(world, 'b', () => {
    expect(world.adminCommand('a', 'rotate-secret')).toBeNull();
    world.until(() => !members.some(isChanging), LIMIT_MS);
    restart(world, 'a', TWO_SHARDS);
  });
});

test('maxmemory is the limit of a machine, which its servers share', () => {
  const world = formed({ ...TWO_SHARDS, maxMemoryBytes: 100_000_000 });
  expect(callShard(world, 'b', 2, 'INFO', 'memory')).toContain('maxmemory:50000000\r');
  expect(call(world, 'a', 'CONFIG', 'SET', 'maxmemory', '8000000')).toBe('OK');
  expect(call(world, 'c', 'CONFIG', 'GET', 'maxmemory')).toEqual(['maxmemory', '8000000']);
  expect(call(world, 'a', 'SETRANGE', QUARTER_KEYS[0], '5000000', 'x')).toBe(5_000_001);
  expect([1, 2].map((index) => call(world, 'a', 'SET', QUARTER_KEYS[index], 'x'))).toEqual(['OOM', 'OK']);
});

test('the servers of a machine rewrite their logs one after the other', () => {
  const world = formed(FOUR_SHARDS);
  const statuses = SHARDS.map((shard) => world.serverOf('a', shard)!.server.persistenceStatus);
  const before = statuses.map(({ aofRewrites }) => aofRewrites);
  const begun = (): number => statuses.filter(({ aofRewrites }, index) => aofRewrites > before[index]).length;
  for (const key of QUARTER_KEYS) call(world, 'a', 'SET', key, 'x'.repeat(20_000));
  expect(call(world, 'a', 'CONFIG', 'SET', 'auto-aof-rewrite-min-size', '10000')).toBe('OK');
  world.until(() => begun() > 0, LIMIT_MS);
  world.advance(500);
  expect(begun()).toBe(1);
  world.until(() => begun() === 4, LIMIT_MS);
});

test('the masters of a machine serve full resynchronizations one after the other', () => {
  const world = formed({ ...FOUR_SHARDS, directives: ['rdb-key-save-delay 100000'] });
  for (const key of QUARTER_KEYS) for (const index of SHARDS) call(world, 'a', 'SET', key + index, 'x');
  const shardsLedBy = (host: string): number[] =>
    SHARDS.filter((shard) => world.mastersOf(shard).includes(host));
  const host = members.find((each) => shardsLedBy(each).length === 2)!;
  const masters = shardsLedBy(host).map((shard) => world.serverOf(host, shard)!.replication);
  for (const shard of shardsLedBy(host))
    world
      .serverOf(
        members.find((each) => each !== host)!,
        shard,
      )!
      .replication.asReplica!.requestSnapshot();
  const states = new Set<string>();
  world.until(() => {
    const sessions = masters.flatMap(({ replicas }) => replicas.list).filter(({ isOnline }) => !isOnline);
    states.add(
      sessions
        .map(({ state }) => state.kind)
        .sort()
        .join(),
    );
    return states.size > 1 && sessions.length === 0;
  }, LIMIT_MS);
  expect(states).toContain('snapshot,waiting');
  expect(states).not.toContain('snapshot,snapshot');
});

test('a member with a new disk copies its shards one after the other, and its former nodes are forgotten', () => {
  const world = formed({ ...FOUR_SHARDS, directives: ['repl-diskless-sync-delay 1'] });
  const links = () =>
    SHARDS.flatMap((shard) => world.serverOf('a', shard)?.replication.asReplica?.link ?? []);
  let mostCopies = 0;
  whileWriting(world, 'b', () => {
    world.loseDisk('a');
    world.advance(3000);
    world.start('a');
    world.until(() => {
      mostCopies = Math.max(mostCopies, links().filter(({ isUp }) => !isUp).length);
      return world.isReady('a');
    }, LIMIT_MS);
    world.advance(5000);
  });
  expect(mostCopies).toBe(1);
  expect(callShard(world, 'c', 3, 'CLUSTER', 'INFO')).toContain('cluster_known_nodes:12\r');
});

test.each(['shard-2/nodes.conf', 'member/member.json'])(
  'a member repairs a corrupt %s from the others',
  (file) => {
    const world = formed(TWO_SHARDS);
    whileWriting(world, 'c', () => {
      world.kill('a');
      world.virtualWorld.host('a').disk.put(`/data/${file}`, 'corrupt');
      world.start('a');
      untilConverged(world, members);
    });
    expect(callShard(world, 'a', 2, 'DBSIZE')).toBe(2);
  },
);

test('after the loss of two disks each shard waits for accept-loss', () => {
  const world = formed(TWO_SHARDS);
  for (const key of QUARTER_KEYS) call(world, 'a', 'SET', key, key);
  world.advance(2000);
  const kept = members.find((host) => ![1, 2].some((shard) => world.mastersOf(shard).includes(host)))!;
  expect(world.adminCommand(kept, 'accept-loss', `${kept}:16379`)).toContain('the shard is available');
  for (const host of members.filter((each) => each !== kept)) {
    world.loseDisk(host);
    world.start(host);
  }
  const advice = (): string[] =>
    world.conditionsOf(kept).filter((note) => note.endsWith(`accept-loss ${kept}:6379`));
  world.until(() => advice().length === 2, LIMIT_MS);
  expect(advice().map((note) => note.split(':')[0])).toEqual(['shard-1', 'shard-2']);
  expect([16379, 16399].map((port) => world.adminCommand(kept, 'accept-loss', `${kept}:${port}`))).toEqual([
    null,
    null,
  ]);
  untilConverged(world, members);
  expect(call(world, 'a', 'MGET', ...QUARTER_KEYS)).toEqual(QUARTER_KEYS);
});

test('a member waits with its stop while one shard needs it', () => {
  const world = formed(TWO_SHARDS);
  const member = world.machine('c').member!;
  world.advance(1000);
  expect(decideStop(member.report, member.otherReports).kind).toBe('stop');
  world.killComponent('a', 'server', 2);
  world.advance(100);
  expect(world.isReady('a')).toBe(true);
  expect(decideStop(member.report, member.otherReports).kind).toBe('wait');
  expect(awaitedStartingMember(member.report, member.otherReports)).toBe('a:6379');
});

test('a sidecar proxy finds out that its group is sharded, and answers the commands that came before', () => {
  const world = new ServedWorld();
  world.startSidecarProxy('app', { members });
  world.advance(100);
  const client = new ClientConnection(world.virtualWorld.createProcess('early'), {
    address: { host: 'app', port: 6379 },
  });
  const replies: unknown[] = [];
  for (const command of [['AUTH', PASSWORD], ...QUARTER_KEYS.map((key) => ['INCR', key])])
    client.ask(command, (error, reply) => replies.push(error ?? reply), LIMIT_MS);
  world.advance(100);
  formed(TWO_SHARDS, world);
  world.until(() => replies.length === 5, LIMIT_MS);
  expect(replies).toEqual(['OK', 1, 1, 1, 1]);
  whileWriting(world, 'app', () => world.losePower('a'));
});

test('copies of all directories become a separate group with the same shards', () => {
  const world = formed(TWO_SHARDS);
  const copies = ['x', 'y', 'z'];
  for (const key of QUARTER_KEYS) call(world, 'a', 'SET', key, key);
  world.advance(2500);
  members.forEach((host, index) => copyDirectory(world, host, copies[index]));
  for (const host of copies) world.start(host, { ...TWO_SHARDS, members: copies });
  world.advance(1000);
  expect(world.adminCommand('y', 'separate')).toBeNull();
  untilConverged(world, copies);
  expect(call(world, 'x', 'DEL', ...QUARTER_KEYS)).toBe(4);
  expect(call(world, 'a', 'MGET', ...QUARTER_KEYS)).toEqual(QUARTER_KEYS);
});

test('an idle group serves its first client soon after the loss of a machine, and only its members look names up', () => {
  const world = new ServedWorld();
  const lookUp = vi.spyOn(world.virtualWorld.network.names, 'lookUp');
  formed(TWO_SHARDS, world).advance(20_000);
  const [master] = world.mastersOf(1);
  const other = members.find((host) => host !== master)!;
  world.losePower(master);
  const lostAtMs = world.nowMs;
  expect(QUARTER_KEYS.map((key) => call(world, other, 'INCR', key))).toEqual([1, 1, 1, 1]);
  expect(world.nowMs - lostAtMs).toBeLessThan(1500);
  expect(new Set(lookUp.mock.calls.map(([{ name }]) => name))).toEqual(new Set(members));
});
