/** Single commands of an operator that must not leave a group of `vedette serve` down or without a spare. */
import { expect, test } from 'vitest';
import { FENCE } from '../../../src/instance/administration/unsafe-config-values.js';
import { DIRECTIVES } from '../../../src/base/config/directives/index.js';
import { acceptLossRefusal } from '../../../src/member/decisions/accept-loss-preconditions.js';
import { ServedClient } from '../../simulator/serve/served-client.js';
import { DIRECTORY, PASSWORD, ServedWorld } from '../../simulator/serve/served-world.js';
import { localViewOf, reportOf } from '../../support/reports.js';
import { call, connect, formed, THREE, untilReady } from '../../support/served-calls.js';

test.each([
  [6379, 'CLIENT PAUSE 600000 WRITE'],
  [6379, 'CLIENT PAUSE 600000 ALL'],
])('at port %i the group gets over %s', (port, command) => {
  const world = formed();
  call(world, 'b', 'INCR', 'n');
  const ask = connect(world, 'a', port);
  ask('AUTH', PASSWORD);
  expect(ask(...command.split(' '))).toBe('OK');
  world.advance(9000);
  untilReady(world, THREE.members);
  expect(call(world, 'c', 'INCR', 'n')).toBe(2);
  expect(call(world, 'a', 'INFO', 'replication')).toContain('durable_survives_failure:1');
});

test('commands that would break the group are refused', () => {
  const world = formed();
  const refused = {
    6379: [
      'REPLICAOF stranger 7000',
      'SLAVEOF stranger 7000',
      'CONFIG SET port 0',
      'CONFIG SET timeout 5 bind 127.0.0.1',
      'CONFIG SET requirepass wrong',
      'CONFIG SET primaryauth wrong',
      'CONFIG SET appendonly no',
      'CONFIG SET replica-read-only no',
      'CONFIG SET min-replicas-to-acknowledge 5',
      'CONFIG SET min-replicas-to-acknowledge 0',
      'CONFIG SET min-replicas-to-write 5',
      'CONFIG SET timeout 5 MIN-SLAVES-TO-WRITE 2',
      'CONFIG SET aof-load-truncated no',
      'CONFIG SET maxmemory 100mb repl-backlog-size 90mb',
      'ACL SETUSER default off',
      'ACL SETUSER default nopass',
      'ACL SETUSER default >other',
      'ACL SETUSER default -@dangerous',
      'ACL SETUSER default resetkeys',
      'ACL DELUSER nobody vedette-member vedette-replica vedette-sentinel vedette-proxy',
      'ACL SETUSER vedette-member -@all',
    ],
    16379: ['REPLCONF PREPARE 9', 'MEMBER WAIT 0', 'PSYNC ? -1 FAILOVER'],
    26379: [
      'SENTINEL REMOVE mymaster',
      'SENTINEL SET mymaster quorum 9',
      'SENTINEL SET mymaster parallel-syncs 1 AUTH-PASS wrong',
      'SENTINEL SET mymaster down-after-milliseconds 1',
      'SENTINEL CONFIG SET announce-port 1',
      'ACL DELUSER vedette-sentinel',
      'ACL SETUSER default -sentinel',
      'ACL SETUSER default off',
    ],
  };
  for (const [port, commands] of Object.entries(refused)) {
    const ask = connect(world, 'a', Number(port));
    ask('AUTH', PASSWORD);
    expect(commands.filter((command) => ask(...command.split(' ')) !== 'ERR')).toEqual([]);
  }
  expect(call(world, 'b', 'CONFIG', 'SET', 'client-output-buffer-limit', 'normal 1 0 0')).toBe('ERR');
  expect(call(world, 'b', 'CONFIG', 'SET', 'appendonly', 'yes')).toBe('OK');
  world.advance(9000);
  expect(THREE.members.filter((host) => !world.isReady(host))).toEqual([]);
  expect(call(world, 'c', 'INCR', 'n')).toBe(1);
  expect(call(world, 'a', 'INFO', 'replication')).toContain('durable_survives_failure:1');
});

test('harmless changes are accepted, and the group still fails over', () => {
  const world = formed();
  const accepted = {
    16379: ['CONFIG SET min-replicas-to-write 1 repl-timeout 120', 'ACL SETUSER default -keys -debug'],
    26379: [
      'SENTINEL SET mymaster quorum 2 parallel-syncs 1 down-after-milliseconds 600000 failover-timeout 600000',
      'SENTINEL CONFIG SET loglevel warning resolve-hostnames yes',
      'ACL SETUSER finder on >word +sentinel|get-master-addr-by-name',
    ],
  };
  for (const [port, commands] of Object.entries(accepted))
    for (const host of THREE.members) {
      const ask = connect(world, host, Number(port));
      ask('AUTH', PASSWORD);
      expect(commands.filter((command) => ask(...command.split(' ')) !== 'OK')).toEqual([]);
    }
  world.losePower('a');
  expect(call(world, 'b', 'INCR', 'n')).toBe(1);
  const named = () => world.machine('b').member?.report.sentinel?.master;
  world.until(() => named() !== 'a:6379', 10_000);
});

test('a cutover can stop the writes of a group, and allow them again', () => {
  const world = formed({ members: ['a'] });
  expect(call(world, 'a', 'CONFIG', 'SET', ...FENCE)).toBe('OK');
  expect(world.serverOf('a')?.server.config.values['min-replicas-to-write']).toBeGreaterThan(0);
  expect(call(world, 'a', 'CONFIG', 'SET', ...FENCE.with(1, '0'))).toBe('OK');
  expect(call(world, 'a', 'INCR', 'n')).toBe(1);
});

test.each([
  ['0', '1', '1024', '1mb', 'no'],
  ['1', 'yes'],
  ['2147483647', '100', 'yes'],
])('a group works with the first accepted value of each directive, from %s on', (...values) => {
  const world = formed();
  const ask = connect(world, 'a', 16379);
  ask('AUTH', PASSWORD);
  const { config } = world.serverOf('a')!.server;
  for (const [name, { effect }] of Object.entries(DIRECTIVES)) {
    // These limit the clients themselves, and can be taken back.
    if (effect === 'none' || /^(maxclients|maxmemory|maxmemory-clients|dir)$/.test(name)) continue;
    values.some(
      (value) => config.problemOfValue(name, value) === null && ask('CONFIG', 'SET', name, value) === 'OK',
    );
  }
  const client = new ServedClient(world, 'list', () => ['b']);
  world.advance(2500);
  world.loseDisk('a');
  world.start('a');
  untilReady(world, THREE.members);
  client.stop();
  world.advance(500);
  expect(client.errors).toEqual([]);
  for (const host of THREE.members) world.kill(host);
  for (const host of THREE.members) world.start(host);
  untilReady(world, THREE.members);
  expect(call(world, 'c', 'RPUSH', 'list', 'last')).toBe(client.acknowledged.size + 1);
});

test.each([6379, 26379])('after SHUTDOWN at port %i the member starts that part again', (port) => {
  const world = formed(THREE, new ServedWorld({}, 'notice'));
  expect(call(world, 'a', 'INCR', 'n')).toBe(1);
  const log: string[] = [];
  world.virtualWorld.onLogLine = (_process, line) => log.push(line);
  const ask = connect(world, 'a', port);
  ask('AUTH', PASSWORD);
  ask('SHUTDOWN');
  world.advance(5000);
  expect(log.join()).toContain(port === 6379 ? 'The server exited' : 'Sentinel is now ready to exit');
  expect(connect(world, 'a', port)('AUTH', PASSWORD)).toBe('OK');
  untilReady(world, THREE.members);
  expect(call(world, 'c', 'INCR', 'n')).toBe(2);
});

test('a member whose files are deleted asks for a restart, which fixes it', () => {
  const world = formed();
  call(world, 'a', 'SET', 'key', 'kept');
  world.virtualWorld.host('a').disk.removeTree(DIRECTORY);
  world.advance(6000);
  expect(world.conditionsOf('b')).toContainEqual(
    expect.stringMatching(/a:6379 .* were deleted.* Restart this member/),
  );
  world.kill('a');
  world.start('a');
  untilReady(world, THREE.members);
  expect(call(world, 'a', 'GET', 'key')).toBe('kept');
});

test('a replaced member that lists only itself founds no second group', () => {
  const world = formed();
  call(world, 'a', 'INCR', 'n');
  world.kill('c');
  world.loseDisk('c');
  world.advance(3000);
  world.start('c', { members: ['c'] });
  world.advance(10_000);
  expect(world.isReady('c')).toBe(false);
  expect(world.conditionsOf('c').join()).toContain('this member lists only itself');
  world.kill('c');
  world.start('c', THREE);
  untilReady(world, THREE.members);
  expect(call(world, 'c', 'INCR', 'n')).toBe(2);
});

test('a member that is cut off from the master alone is soon not ready, so a rollout waits', () => {
  const world = formed({ members: ['a', 'b'], witnesses: ['c'], downAfterMs: 3000 });
  world.virtualWorld.network.partition(['a'], ['b']);
  world.until(() => !world.isReady('b'), 6000);
  expect([world.isReady('a'), call(world, 'a', 'INCR', 'n')]).toEqual([true, 1]);
  expect(world.adminCommand('b', 'accept-loss')).toContain('c:6379 still reaches the master');
});

test('the reports of the others speak against accept-loss at a member that is cut off', () => {
  const world = formed();
  world.virtualWorld.network.partition(['c'], ['a', 'b']);
  world.advance(6000);
  const [a, b, c] = THREE.members.map((host) => world.machine(host).member!.report);
  expect([[], [b], [a, b]].map((others) => acceptLossRefusal(localViewOf(c, ...others)))).toEqual([
    null,
    'b:6379 still reaches the master a:6379',
    'the group is available, and a:6379 is its master',
  ]);
});

test('a replaced member that cannot resolve a name takes part in a failover with that member', () => {
  const world = formed();
  world.virtualWorld.network.names.set('b', null);
  world.kill('c');
  world.loseDisk('c');
  world.start('c', THREE);
  untilReady(world, THREE.members);
  world.kill('a');
  expect([call(world, 'c', 'INCR', 'n'), call(world, 'b', 'INCR', 'n')]).toEqual([1, 2]);
});

test('accept-loss is refused if another member has more of the data', () => {
  const stranded = (host: string, view: object) => reportOf(`${host}:6379`, { isInSync: false, ...view });
  const other = stranded('c', { offset: 200 });
  expect(
    [100, 300].map((offset) => acceptLossRefusal(localViewOf(stranded('b', { offset }), other))),
  ).toEqual(['c:6379 has more of the data; name that member', null]);
});
