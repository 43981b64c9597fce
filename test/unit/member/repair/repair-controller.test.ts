/** Members with damaged files or a failing disk. */
import { describe, expect, test } from 'vitest';
import { corruptFiles } from '../../../simulator/serve/file-corruption.js';
import { MISTAKES } from '../../../simulator/serve/mistakes.js';
import { ServedClient } from '../../../simulator/serve/served-client.js';
import { findLostWrite } from '../../../simulator/serve/find-lost-write.js';
import {
  DIRECTORY,
  PASSWORD,
  ServedWorld,
  type ServedOptions,
} from '../../../simulator/serve/served-world.js';
import { compressedSnapshot } from '../../../support/newer-files.js';
import { call, connect, formed, LIMIT_MS, THREE, untilReady } from '../../../support/served-calls.js';

const LOG = /\.incr\.aof$/;
const STATE = `${DIRECTORY}/member/member.json`;
const MANIFEST = `${DIRECTORY}/appendonlydir/appendonly.aof.manifest`;

function withKey(options: ServedOptions = THREE): ServedWorld {
  const world = formed(options);
  for (let count = 0; count < 10; count++) call(world, 'a', 'INCR', 'n');
  world.advance(2500);
  return world;
}

function filesAside(world: ServedWorld, host: string): string[] {
  const { disk } = world.virtualWorld.host(host);
  return disk
    .list(DIRECTORY)
    .flatMap((name) => (name.startsWith('damaged-') ? disk.list(`${DIRECTORY}/${name}`) : []));
}

function restartDamaged(world: ServedWorld, host: string, pattern: RegExp): void {
  world.kill(host);
  corruptFiles(world, host, pattern);
  // The journal of so short a log would repair it.
  if (pattern === LOG) corruptFiles(world, host, /\.journal-/, 'emptied');
  world.start(host);
}

function restartWithout(world: ServedWorld, host: string, path: string): void {
  world.kill(host);
  world.virtualWorld.host(host).disk.unlink(path);
  world.start(host);
}

describe('a member with damaged files', () => {
  test.each([
    ['a', LOG, false],
    ['c', /\.base\.rdb$/, false],
    ['c', /\.manifest$/, false],
    ['c', /durable-group/, true],
    ['a', /member\.json$/, true],
  ])('%s sets %s aside and copies the data', (host, pattern, losesVote) => {
    const world = withKey();
    restartDamaged(world, host, pattern);
    untilReady(world, THREE.members);
    expect(filesAside(world, host)).toContainEqual(expect.stringMatching(pattern));
    expect(filesAside(world, host).includes('durable-group.json')).toBe(losesVote);
    world.advance(2500);
    world.losePower(world.masters[0]);
    expect(call(world, host, 'INCR', 'n')).toBe(11);
  });

  test.each([LOG, /durable-group/, /member\.json$/])(
    'keeps %s while the others have lost their disks',
    (pattern) => {
      const world = withKey();
      for (const host of ['a', 'b']) world.loseDisk(host);
      restartDamaged(world, 'c', pattern);
      for (const host of ['a', 'b']) world.start(host);
      world.advance(8000);
      expect([filesAside(world, 'c'), world.masters]).toEqual([[], []]);
      expect(world.conditionsOf('c')).toContainEqual(
        expect.stringMatching(/has corrupt files.*may be the last copy/),
      );
      expect(world.conditionsOf('a').join()).not.toContain('To continue without data');
    },
  );

  test.each([
    ['a', 'the master', 1000],
    ['b', 'a replica of a master that still leads', 0],
  ])('%s, %s, keeps its vote while the third is away, and reads its state again', (host, _role, downMs) => {
    const world = withKey();
    const { disk } = world.virtualWorld.host(host);
    const path = `${DIRECTORY}/member/member.json`;
    const text = disk.text(path)!;
    world.kill('c');
    world.advance(2500);
    world.kill(host);
    world.advance(downMs);
    corruptFiles(world, host, /member\.json$/);
    world.start(host);
    world.advance(6000);
    expect(filesAside(world, host)).toEqual([]);
    expect(world.conditionsOf(host).join()).toContain('restore that file');
    disk.put(path, text);
    untilReady(world, ['a', 'b']);
    expect(call(world, host, 'INCR', 'n')).toBe(11);
  });

  test('copies the data after accept-loss, if its state stays damaged and the third is lost', () => {
    const world = withKey();
    world.kill('c');
    world.advance(2500);
    restartDamaged(world, 'b', /member\.json$/);
    world.advance(8000);
    expect(world.adminCommand('a', 'accept-loss')).toBeNull();
    untilReady(world, ['a', 'b']);
    expect(filesAside(world, 'b')).toContain('member.json');
    expect(call(world, 'b', 'INCR', 'n')).toBe(11);
  });

  test('that is alone names the repair, and starts when the file is sound again', () => {
    const world = withKey({ members: ['a'] });
    const { disk } = world.virtualWorld.host('a');
    const path = `${DIRECTORY}/appendonlydir/appendonly.aof.1.incr.aof`;
    const text = disk.text(path)!;
    restartDamaged(world, 'a', LOG);
    world.advance(5000);
    expect(world.conditionsOf('a')).toEqual([expect.stringMatching(/only copy.*vedette-check-aof --fix/)]);
    world.advance(70_000);
    expect(world.isRunning('a')).toBe(true);
    disk.put(path, text);
    untilReady(world, ['a']);
    expect(call(world, 'a', 'GET', 'n')).toBe('10');
  });

  test.each([false, true])(
    'that is alone does not start empty without its manifest (rewritten: %s)',
    (isRewritten) => {
      const world = withKey({ members: ['a'] });
      if (isRewritten) call(world, 'a', 'BGREWRITEAOF');
      world.advance(2500);
      const { disk } = world.virtualWorld.host('a');
      const text = disk.text(MANIFEST)!;
      restartWithout(world, 'a', MANIFEST);
      world.advance(5000);
      expect(world.conditionsOf('a')).toEqual([
        expect.stringMatching(/manifest is missing.*only copy.*type b/),
      ]);
      disk.put(MANIFEST, text);
      untilReady(world, ['a']);
      expect(call(world, 'a', 'GET', 'n')).toBe('10');
    },
  );

  test('sets a log without a manifest aside, and copies the data', () => {
    const world = withKey();
    restartWithout(world, 'c', MANIFEST);
    untilReady(world, THREE.members);
    expect(filesAside(world, 'c')).toContainEqual(expect.stringMatching(LOG));
  });

  test('sets a file aside that has the name of the folder of its log', () => {
    const world = withKey();
    const { disk } = world.virtualWorld.host('c');
    world.kill('c');
    disk.removeTree(`${DIRECTORY}/appendonlydir`);
    disk.put(`${DIRECTORY}/appendonlydir`, 'x');
    world.start('c');
    untilReady(world, THREE.members);
    expect(filesAside(world, 'c')).toContain('appendonlydir');
  });

  test('starts with the files of a first start that has ended before the manifest', () => {
    const world = formed({ members: ['a'] });
    world.virtualWorld.host('a').disk.put(`${DIRECTORY}/appendonlydir/appendonly.aof.1.incr.aof`, '');
    restartWithout(world, 'a', MANIFEST);
    untilReady(world, ['a']);
  });

  test.each(['a', 'c'])('%s copies the data again without its member.json', (host) => {
    const world = withKey();
    restartWithout(world, host, STATE);
    untilReady(world, THREE.members);
    expect(filesAside(world, host)).toContain('appendonly.aof.manifest');
    expect(call(world, host, 'INCR', 'n')).toBe(11);
  });

  test('founds a group from its data when member.json is removed and the other folders are empty', () => {
    const world = withKey();
    for (const host of 'bc') world.loseDisk(host);
    restartWithout(world, 'a', STATE);
    world.advance(2000);
    expect(world.conditionsOf('a').join()).toContain('member.json is missing');
    for (const host of 'bc') world.start(host);
    untilReady(world, THREE.members);
    expect(call(world, 'b', 'INCR', 'n')).toBe(11);
  });

  test('in a group of two copies the data from the other one', () => {
    const world = withKey({ members: ['a', 'b'] });
    restartDamaged(world, 'b', LOG);
    untilReady(world, ['a', 'b']);
    expect(call(world, 'b', 'INCR', 'n')).toBe(11);
  });

  describe.each(['durable-group', 'incr.aof'])('whose %s gives I/O errors beside a working group', (path) => {
    test.each([
      [1500, false],
      [10_000, true],
    ])('for %d ms sets its files aside: %s', (forMs, isSetAside) => {
      const world = withKey();
      world.kill('c');
      const fix = world.virtualWorld.host('c').disk.faults.add({ operation: 'open', code: 'EIO', path });
      world.start('c');
      world.advance(forMs);
      fix();
      untilReady(world, THREE.members);
      expect(filesAside(world, 'c').length > 0).toBe(isSetAside);
      expect(call(world, 'c', 'INCR', 'n')).toBe(11);
    });
  });

  function unreadableAfterPowerFailure(members: string[]): { world: ServedWorld; fix: () => void } {
    // Otherwise the other copies are known to be intact after the power failure.
    const world = withKey({ members, directives: ['appendfsync everysec'] });
    for (const host of members) world.losePower(host);
    const { faults } = world.virtualWorld.host('a').disk;
    const fix = faults.add({ operation: 'open', code: 'EIO', path: 'durable-group' });
    for (const host of members) world.start(host);
    return { world, fix };
  }

  test.each([
    [['a', 'b'], 12_000],
    [['a', 'b', 'c'], 2000],
  ])('of %j keeps files that it cannot read for %d ms after a power failure', (members, forMs) => {
    const { world, fix } = unreadableAfterPowerFailure(members);
    world.advance(forMs);
    fix();
    untilReady(world, members);
    expect(filesAside(world, 'a')).toEqual([]);
    expect(call(world, 'b', 'INCR', 'n')).toBe(11);
  });

  test.each([
    [['a', 'b'], true],
    [['a', 'b', 'c'], false],
  ])('of %j gives them up if that lasts; with accept-loss: %s', (members, acceptsLoss) => {
    const { world, fix } = unreadableAfterPowerFailure(members);
    world.advance(8000);
    if (acceptsLoss) expect(world.adminCommand('b', 'accept-loss')).toBeNull();
    world.until(() => filesAside(world, 'a').length > 0, LIMIT_MS);
    fix();
    untilReady(world, members);
    expect(call(world, 'b', 'INCR', 'n')).toBe(11);
  });

  test('keeps a log whose manifest ends after the base, and goes on when that is whole again', () => {
    const world = withKey();
    const { disk } = world.virtualWorld.host('a');
    const text = disk.text(MANIFEST)!;
    world.kill('b');
    world.advance(2500);
    expect(call(world, 'a', 'INCR', 'n')).toBe(11);
    for (const host of 'ac') world.kill(host);
    disk.put(MANIFEST, text.slice(0, text.indexOf('\n') + 1));
    for (const host of 'ab') world.start(host);
    world.advance(8000);
    expect(world.conditionsOf('a').join()).toContain('manifest lacks appendonly.aof.1.incr.aof');
    expect(world.conditionsOf('b').join()).not.toContain('accept-loss');
    disk.put(MANIFEST, text);
    untilReady(world, ['a', 'b']);
    expect(call(world, 'b', 'GET', 'n')).toBe('11');
  });

  test('in a cluster does not lead its shard without its nodes.conf', () => {
    const members = Array.from({ length: 9 }, (_, index) => `n${index}`);
    const world = formed({ members, isCluster: true });
    expect(call(world, 'n0', 'INCR', 'n')).toBe(1);
    world.advance(2500);
    const holders = members.filter((host) => world.serverOf(host)!.server.keyspace.databases[0].exists('n'));
    const [master] = holders.filter((host) => world.masters.includes(host));
    const [early, late] = holders.filter((host) => host !== master);
    for (const host of holders) world.kill(host);
    restartWithout(world, master, `${DIRECTORY}/nodes.conf`);
    world.start(early);
    world.advance(7000);
    world.start(late);
    untilReady(world, members);
    expect([early, late].map((host) => call(world, host, 'INCR', 'n'))).toContain(2);
    expect(filesAside(world, master)).toContain('durable-group.json');
  });

  test('in a cluster takes its place again', () => {
    const members = Array.from({ length: 9 }, (_, index) => `n${index}`);
    const world = formed({ members, isCluster: true });
    world.advance(2500);
    for (const pattern of [/\.base\.rdb$/, /nodes\.conf$/]) {
      const [master] = world.masters;
      restartDamaged(world, master, pattern);
      untilReady(world, members);
      expect(filesAside(world, master)).toContainEqual(expect.stringMatching(pattern));
      world.advance(2500);
    }
  });
});

describe.each([
  ['three members', THREE, 'ac'],
  ['a witness', { members: ['a', 'b'], witnesses: ['c'] }, 'a'],
])('with %s, data without their durable-group.json', (_, options, hosts) => {
  test('are the copy that accept-loss goes on with, and the stale member follows it', () => {
    const world = withKey(options);
    world.kill('b');
    world.advance(2500);
    expect(call(world, 'a', 'INCR', 'n')).toBe(11);
    for (const host of hosts) world.kill(host);
    for (const host of hosts) restartWithout(world, host, `${DIRECTORY}/durable-group.json`);
    world.start('b');
    const named = (): string | undefined => /accept-loss (\w)/.exec(world.conditionsOf('b').join())?.[1];
    world.advance(8000);
    expect([...hosts]).toContain(named());
    expect(world.adminCommand('b', 'accept-loss')).toContain('has more of the data');
    expect(world.adminCommand(named()!, 'accept-loss')).toBeNull();
    untilReady(world, ['a', 'b', 'c']);
    expect(call(world, 'b', 'INCR', 'n')).toBe(12);
  });
});

describe.each(['appenddirname log', 'appendfilename log.aof'])('a new %s', (directive) => {
  const changed = { ...THREE, directives: [directive] };

  test('at all members together keeps the data, and names the way back', () => {
    const world = withKey();
    for (const host of THREE.members) world.kill(host);
    for (const host of THREE.members) world.start(host, changed);
    world.advance(15_000);
    expect(world.conditionsOf('a').join()).toContain(
      'restore the previous `appenddirname` and `appendfilename`',
    );
    expect(world.conditionsOf('a').join()).not.toContain('accept-loss');
    for (const host of THREE.members) world.kill(host);
    for (const host of THREE.members) world.start(host, THREE);
    untilReady(world, THREE.members);
    expect(call(world, 'a', 'GET', 'n')).toBe('10');
  });

  test('at one member after the other moves the data', () => {
    const world = withKey();
    for (const host of THREE.members) {
      world.kill(host);
      world.start(host, changed);
      untilReady(world, THREE.members);
    }
    expect(call(world, 'a', 'GET', 'n')).toBe('10');
    expect(filesAside(world, 'a')).toContain('appendonly.aof.manifest');
  });
});

test('a member whose log fails to open for a while tries it again, also without a master', () => {
  const world = withKey();
  for (const host of 'abc') world.kill(host);
  const fix = world.virtualWorld
    .host('b')
    .disk.faults.add({ operation: 'sync', code: 'EIO', path: '.incr.aof' });
  for (const host of 'bc') world.start(host);
  world.advance(4000);
  expect([world.serverOf('b')?.server.role, world.masters]).toEqual([undefined, []]);
  fix();
  world.advance(6000);
  expect(call(world, 'c', 'INCR', 'n')).toBe(11);
  expect(filesAside(world, 'b')).toEqual([]);
});

test('a member whose whole disk gives I/O errors at its start ends, and keeps its files', () => {
  const world = withKey();
  world.kill('c');
  const fix = world.virtualWorld.host('c').disk.faults.add({ operation: 'open', code: 'EIO' });
  world.start('c');
  world.advance(3000);
  expect(world.machine('c').failure?.message).toMatch(/returns I\/O errors/);
  fix();
  world.start('c');
  untilReady(world, THREE.members);
  expect(filesAside(world, 'c')).toEqual([]);
});

describe.each([[[]], [['appendfsync everysec']]])('a master with a failing disk (%j)', (directives) => {
  test.each(['full disk', 'read-only disk'] as const)(
    'gives way before the timeout, and hides a %s from clients',
    (name) => {
      const world = formed({ ...THREE, directives, downAfterMs: 10_000 });
      const clients = THREE.members.map((host) => new ServedClient(world, host, () => [host]));
      world.advance(500);
      const made = MISTAKES[name](world, 'a');
      world.until(() => world.masters.some((host) => host !== 'a'), 3000);
      world.advance(3000);
      expect([world.isRunning('a'), world.isReady('a')]).toEqual([true, false]);
      expect(world.conditionsOf('b')).toContainEqual(expect.stringMatching(/a cannot write to/));
      made.fix();
      world.until(() => world.isReady('a'), LIMIT_MS);
      for (const client of clients)
        expect([client.errors, findLostWrite(world, client, () => false)]).toEqual([[], null]);
    },
  );
});

test.each([
  ['a', ['a'], [], 'MASTERDOWN'],
  ['abc', THREE.members, [], 'MASTERDOWN'],
  ['a', ['a'], ['appendfsync everysec'], 'MISCONF'],
])(
  'with full disks at %s of %j, writes fail soon (%j), and resume with the disks',
  (full, members, directives, code) => {
    const world = withKey({ members, directives });
    const ask = connect(world, 'a');
    ask('AUTH', PASSWORD);
    const mistakes = [...full].map((host) => MISTAKES['full disk'](world, host));
    const startMs = world.nowMs;
    call(world, 'a', 'INCR', 'other');
    expect(ask('INCR', 'other')).toBe(code);
    expect(world.nowMs - startMs).toBeLessThan(code === 'MISCONF' ? 500 : 10_000);
    for (const { fix } of mistakes) fix();
    untilReady(world, members);
    expect(call(world, 'a', 'INCR', 'n')).toBe(11);
  },
);

test('a member with too few databases for its data keeps its files, and names the setting', () => {
  const world = withKey();
  call(world, 'a', 'MOVE', 'n', '9');
  world.advance(1500);
  world.kill('c');
  world.start('c', { ...THREE, directives: ['databases 4'] });
  world.advance(3000);
  expect(filesAside(world, 'c')).toEqual([]);
  expect(world.conditionsOf('c')).toContainEqual(expect.stringContaining('Raise `databases`'));
});

test.each([[['a']], [THREE.members]])(
  'the group %j keeps a compressed snapshot of Valkey, and does not call it corrupt',
  (members) => {
    const world = new ServedWorld();
    const { disk } = world.virtualWorld.host('a');
    disk.put(`${DIRECTORY}/dump.rdb`, compressedSnapshot());
    for (const host of members) world.start(host, { members });
    world.advance(40_000);
    expect(world.conditionsOf('a')).toContainEqual(
      expect.stringMatching(/LZ4.*CONFIG SET rdbcompression yes/),
    );
    expect(world.conditionsOf('a').join()).not.toMatch(/corrupt|Internal error|Exiting/);
    expect([world.masters, disk.text(`${DIRECTORY}/dump.rdb`)]).toEqual([[], compressedSnapshot()]);
  },
);

test('a member says that its fsync hangs, although no reply waits for it', () => {
  const world = withKey();
  const release = world.virtualWorld.host('c').disk.faults.hang('');
  expect(call(world, 'a', 'INCR', 'n')).toBe(11);
  world.advance(14_000);
  expect(world.conditionsOf('c')).toEqual([expect.stringContaining('is stuck. Until it completes')]);
  release();
  world.advance(3000);
  expect(world.conditionsOf('c')).toEqual([]);
});

test('a member outlives a crash of its server while it cannot open files', () => {
  const world = withKey();
  const fix = world.virtualWorld.host('c').disk.faults.add({ operation: 'open', code: 'EMFILE' });
  world.virtualWorld.host('c').disk.unlink(MANIFEST);
  world.killComponent('c', 'server');
  world.advance(2000);
  expect(world.isRunning('c')).toBe(true);
  fix();
  untilReady(world, THREE.members);
  expect(call(world, 'c', 'INCR', 'n')).toBe(11);
});
