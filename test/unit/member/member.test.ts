/** Members of `vedette serve` in virtual time: their formation, the operator's mistakes, and single procedures. */
import { describe, expect, test } from 'vitest';
import { commandOf } from '../../../src/member/peers/protocol.js';
import { ServedClient } from '../../simulator/serve/served-client.js';
import { findLostWrite } from '../../simulator/serve/find-lost-write.js';
import { DIRECTORY, PASSWORD, ServedWorld } from '../../simulator/serve/served-world.js';
import { basicServerLines } from '../../simulator/world/simulated-sentinels.js';
import { startSimulatedService } from '../../simulator/world/simulated-service.js';
import { call, connect, formed, LIMIT_MS, THREE, untilReady } from '../../support/served-calls.js';

/** Starts a plain server on a machine, with its files in the folder of a member. */
function startPlainServer(world: ServedWorld, host: string, ...lines: string[]): void {
  const process = world.virtualWorld.createProcess(`${host}/plain`, { host, directory: DIRECTORY });
  process.host.disk.put('/plain.conf', [...basicServerLines(null), ...lines, ''].join('\n'));
  const ignore = (): void => undefined;
  startSimulatedService(
    process,
    { kind: 'server', path: '/plain.conf', level: 'nothing' },
    { onComposed: ignore, onReady: ignore, onFailure: expect.unreachable },
  );
  world.advance(200);
}

function leaveData(world: ServedWorld, host: string, ...lines: string[]): void {
  startPlainServer(world, host, ...lines);
  const ask = connect(world, host);
  ask('SET', 'from', host);
  ask('SHUTDOWN', lines.length === 0 ? 'SAVE' : 'NOSAVE');
}

describe('a formation', () => {
  test('waits for the last member and names it, and then takes less than a second', () => {
    const world = new ServedWorld();
    for (const host of ['b', 'c']) world.start(host, THREE);
    world.advance(5000);
    expect(world.conditionsOf('b')).toEqual([expect.stringMatching(/^Waiting for a:6379/)]);
    expect(world.serverOf('b')).toBeNull();
    const startMs = world.nowMs;
    world.start('a', THREE);
    untilReady(world, THREE.members);
    expect(call(world, 'c', 'INCR', 'n')).toBe(1);
    expect(world.nowMs - startMs).toBeLessThan(1000);
  });

  test.each([[[]], [['appendonly yes']]])(
    'takes the data of the one member that has some (%j), and keeps them over a restart of all',
    (lines) => {
      const world = new ServedWorld();
      leaveData(world, 'c', ...lines);
      formed(THREE, world);
      expect(call(world, 'a', 'APPEND', 'from', '!')).toBe(2);
      world.advance(2500);
      for (const host of THREE.members) world.losePower(host);
      formed(THREE, world);
      expect(call(world, 'b', 'GET', 'from')).toBe('c!');
    },
  );

  test('does not speak of a loss while the first copies take long', () => {
    const world = new ServedWorld();
    const options = { ...THREE, directives: ['repl-diskless-sync-delay 6'] };
    for (const host of THREE.members) world.start(host, options);
    world.advance(5000);
    expect([world.isReady('a'), world.conditionsOf('a')]).toEqual([
      false,
      ['The group waits, because too few replicas are in sync with a.'],
    ]);
    untilReady(world, THREE.members);
  });

  test('stops two members with data, and leaves their files', () => {
    const world = new ServedWorld();
    for (const host of ['a', 'b']) leaveData(world, host);
    for (const host of THREE.members) world.start(host, THREE);
    world.advance(3000);
    for (const host of ['a', 'b']) {
      expect(world.machine(host).failure).toMatchObject({
        code: 'FOREIGN_DATA',
        message: expect.stringContaining('a:6379 and b:6379'),
      });
      expect(world.virtualWorld.host(host).disk.list(DIRECTORY).sort()).toEqual(
        expect.arrayContaining(['dump.rdb']),
      );
    }
    expect(world.machine('c').member?.report.group).toBeNull();
  });

  test.each([
    [
      'another list',
      { members: ['a', 'b', 'c', 'd'] },
      PASSWORD,
      /lists of members differ: c:6379 has --members a:6379,b:6379,c:6379,d:6379/,
    ],
    ['another password', THREE, 'other', /c:6379: authentication failed/],
  ])('names a member with %s', (_, options, password, note) => {
    const world = new ServedWorld();
    for (const host of ['a', 'b']) world.start(host, THREE);
    world.start('c', options, [password]);
    world.advance(3000);
    expect(world.conditionsOf('a')).toEqual([expect.stringMatching(note)]);
    expect(world.masters).toEqual([]);
  });
});

describe('a formed group', () => {
  test('is not replaced by two empty members while the third is silent, and waits for the operator when it is back', () => {
    const world = formed();
    call(world, 'a', 'SET', 'key', 'kept');
    world.advance(100);
    world.kill('c');
    for (const host of ['a', 'b']) world.loseDisk(host);
    for (const host of ['a', 'b']) world.start(host);
    world.advance(5000);
    expect(world.machine('a').member?.report.group).toBeNull();
    world.start('c');
    world.advance(8000);
    expect(world.masters).toEqual([]);
    expect(world.conditionsOf('a')).toContainEqual(
      expect.stringContaining('vedette group accept-loss c:6379'),
    );
    expect(world.conditionsOf('a')).toContain('a:6379 has no data, and waits for a master.');
    expect(world.adminCommand('a', 'accept-loss')).toMatch(/c:6379 has more of the data/);
    expect(world.adminCommand('c', 'accept-loss')).toBeNull();
    untilReady(world, THREE.members);
    expect(call(world, 'b', 'GET', 'key')).toBe('kept');
    expect(world.adminCommand('a', 'accept-loss')).toMatch(/the group is available/);
  });

  test.each([
    ['stays away', THREE, ['b', 'c']],
    ['is replaced in the list', { members: ['b', 'c', 'd'] }, ['b', 'c', 'd']],
  ])('names the way on if all have lost power under everysec, and the master %s', (_, options, hosts) => {
    const world = formed();
    call(world, 'a', 'CONFIG', 'SET', 'appendfsync', 'everysec');
    call(world, 'a', 'SET', 'key', 'kept');
    world.advance(2500);
    for (const host of THREE.members) world.losePower(host);
    for (const host of hosts) world.start(host, options);
    const isNamed = () => world.conditionsOf('c').some((note) => note.includes('accept-loss b:6379'));
    world.until(isNamed, LIMIT_MS);
    expect(world.adminCommand('b', 'accept-loss')).toBeNull();
    untilReady(world, hosts);
    expect(call(world, 'c', 'GET', 'key')).toBe('kept');
  });

  test.each(['ab', 'bc', 'ac'])(
    'serves every acknowledged write with %s after a power failure of all',
    (pair) => {
      const world = formed();
      expect(call(world, 'a', 'INCR', 'n')).toBe(1);
      for (const host of THREE.members) world.losePower(host);
      for (const host of pair) world.start(host, THREE);
      untilReady(world, [...pair]);
      expect(call(world, pair[0], 'INCR', 'n')).toBe(2);
    },
  );

  test('ends a member with the folder of another group, and one with data of its own', () => {
    const world = formed();
    formed({ members: ['x'] }, world);
    world.kill('x');
    world.start('x', { members: ['a', 'b', 'x'] });
    leaveData(world, 'y');
    world.start('y', { members: ['a', 'b', 'y'] });
    world.advance(3000);
    expect(world.machine('x').failure?.message).toContain('belongs to a different group');
    expect(world.machine('y').failure?.message).toContain('already belongs to a group');
    expect(THREE.members.map((host) => world.isReady(host))).toEqual([true, true, true]);
  });

  test('comes back when all members have new addresses in a new list', () => {
    const world = new ServedWorld();
    const startAll = (): void => {
      const members = THREE.members.map((host) => world.virtualWorld.host(host).address);
      THREE.members.forEach((host, index) => world.start(host, { members, self: members[index] }));
      untilReady(world, THREE.members);
    };
    startAll();
    expect(call(world, 'a', 'INCR', 'n')).toBe(1);
    for (const host of THREE.members) {
      world.losePower(host);
      world.virtualWorld.changeAddress(host);
    }
    startAll();
    expect(call(world, 'b', 'INCR', 'n')).toBe(2);
  });

  test('keeps a client logged in over a new password and a failover, and refuses the old password', () => {
    const world = formed();
    const ask = connect(world, 'b');
    expect(ask('AUTH', PASSWORD)).toBe('OK');
    world.machine('c').passwords = ['new'];
    world.advance(500);
    expect(['new', PASSWORD].map((password) => connect(world, 'b')('AUTH', password))).toEqual(['OK', 'OK']);
    for (const host of ['a', 'b']) world.machine(host).passwords = ['new'];
    world.advance(500);
    world.killComponent('a', 'server');
    expect(ask('INCR', 'n')).toBe(1);
    expect([connect(world, 'b')('AUTH', PASSWORD), connect(world, 'b', 26379)('AUTH', PASSWORD)]).toEqual([
      'WRONGPASS',
      'WRONGPASS',
    ]);
  });

  test('stays ready in a failover', () => {
    const world = formed();
    const isOneUnready = (): boolean => !world.isReady('b') || !world.isReady('c');
    world.kill('a');
    expect(world.holdsWithin(isOneUnready, 15_000)).toBe(false);
    expect(call(world, 'b', 'INCR', 'n')).toBe(1);
  });

  test('keeps the other members ready while one is away, and starts a dead part again', () => {
    const world = formed();
    const client = new ServedClient(world, 'list', () => ['b']);
    world.advance(300);
    world.losePower('a');
    expect(world.holdsWithin(() => !world.isReady('b') || !world.isReady('c'), 10_000)).toBe(false);
    world.start('a');
    world.killComponent('c', 'server');
    world.advance(50);
    expect(world.isReady('c')).toBe(false);
    untilReady(world, THREE.members);
    expect([client.errors, findLostWrite(world, client, () => false)]).toEqual([[], null]);
  });

  test('starts the former master again after a failover', () => {
    const world = formed();
    const [master] = world.masters;
    const client = new ServedClient(world, 'list', () => THREE.members.filter((host) => host !== master));
    world.advance(3000);
    world.killComponent(master, 'server');
    world.advance(20);
    world.until(() => world.masters.some((host) => host !== master), 900);
    expect(THREE.members.filter((host) => !world.isReady(host))).toEqual([master]);
    untilReady(world, THREE.members);
    expect([client.errors, findLostWrite(world, client, () => false)]).toEqual([[], null]);
  });

  test('ends a member whose server keeps dying', () => {
    const world = formed();
    world.until(() => {
      world.killComponent('b', 'server');
      return !world.isRunning('b');
    }, LIMIT_MS);
    expect(world.machine('b').failure?.code).toBe('PART_FAILED');
  });

  test('serves through a proxy that is no member', () => {
    const world = formed();
    const front = world.startSidecarProxy('front', THREE);
    world.until(() => front.isReady, 1000);
    expect([connect(world, 'front')('INCR', 'n'), call(world, 'front', 'INCR', 'n')]).toEqual(['NOAUTH', 1]);
  });

  test('grows from one member to three, and becomes durable', () => {
    const world = formed({ members: ['a'] });
    call(world, 'a', 'SET', 'key', 'kept');
    for (const host of ['b', 'c']) world.start(host, THREE);
    untilReady(world, ['b', 'c']);
    world.terminate('a');
    world.until(() => !world.isRunning('a'), LIMIT_MS);
    world.start('a', THREE);
    const isDurable = () =>
      String(call(world, 'b', 'INFO', 'replication')).includes('durable_survives_failure:1');
    world.until(isDurable, LIMIT_MS);
    world.advance(1000);
    world.loseDisk(world.masters[0]);
    expect(
      call(
        world,
        THREE.members.find((host) => world.isRunning(host))!,
        'GET',
        'key',
      ),
    ).toBe('kept');
  });

  test('answers a stranger on the port for members with an error', () => {
    const world = formed({ members: ['a'] });
    const request = { groupToken: null, passwordTokens: ['0'], wantsSecret: true, sender: null, order: null };
    const requests = [['PING'], ['MEMBER', '{'], ['MEMBER', 'null'], commandOf(request)];
    expect(requests.map((args) => connect(world, 'a', 9379)(...args))).toEqual([
      'ERR',
      'ERR',
      'ERR',
      'WRONGPASS',
    ]);
    expect(world.isReady('a')).toBe(true);
  });
});

test('two members and a witness go on with either member, and a master that is cut off stops taking writes', () => {
  const world = formed({ members: ['a', 'b'], witnesses: ['c'] });
  expect(world.serverOf('c')).toBeNull();
  expect(call(world, 'b', 'INCR', 'n')).toBe(1);
  const heal = world.virtualWorld.network.partition(['a'], ['b', 'c']);
  world.advance(13_000);
  expect(call(world, 'b', 'INCR', 'n')).toBe(2);
  const direct = connect(world, 'a', 16379);
  direct('AUTH', PASSWORD);
  expect(direct('INCR', 'n')).toBe('NOTLEADING');
  heal();
  untilReady(world, ['a', 'b', 'c']);
  world.losePower('b');
  expect(call(world, 'a', 'INCR', 'n')).toBe(3);
});

test('the only copy that counts takes a new replica and a new witness by itself', () => {
  const world = formed({ members: ['a', 'b'], witnesses: ['c'] });
  world.loseDisk('b');
  expect(call(world, 'a', 'INCR', 'n')).toBe(1);
  world.loseDisk('c');
  for (const host of ['b', 'c']) world.start(host);
  untilReady(world, ['a', 'b', 'c']);
  world.losePower('a');
  expect(call(world, 'b', 'INCR', 'n')).toBe(2);
});

test('a new witness is ready before the others restart, and then allows a failover', () => {
  const world = formed({ members: ['a', 'b'], witnesses: ['c'] });
  const options = { members: ['a', 'b'], witnesses: ['d'] };
  world.kill('c');
  for (const host of 'dba') {
    if (world.isRunning(host)) world.terminate(host);
    world.until(() => !world.isRunning(host), LIMIT_MS);
    world.start(host, options);
    untilReady(world, [host]);
  }
  untilReady(world, ['a', 'b', 'd']);
  world.advance(2500);
  const [master] = world.masters;
  world.kill(master);
  expect(call(world, master === 'a' ? 'b' : 'a', 'INCR', 'n')).toBe(1);
});
