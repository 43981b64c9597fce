/** Two causes at once give two findings of `vedette status`, whichever member is asked. */
import { expect, test } from 'vitest';
import { headlineOf, titleOf } from '../../../../src/operations/monitoring/status-headline.js';
import { assess } from '../../../../src/operations/monitoring/model/assess-topology.js';
import { MISTAKES } from '../../../simulator/serve/mistakes.js';
import { PASSWORD, type ServedWorld } from '../../../simulator/serve/served-world.js';
import { readingsAt, statusAt } from '../../../simulation/verdict/served-experiment.js';
import { call, connect, formed, restart, THREE, untilReady } from '../../../support/served-calls.js';

const SETTLING_MS = 5000;
const OTHER_LIST = 'c has a different member list';
const FULL_DISK = 'A member has a full or failing disk';

function withList(members: readonly string[]): (world: ServedWorld) => void {
  return (world) => {
    world.kill('c');
    for (const host of members) world.virtualWorld.host(host);
    world.start('c', { members });
  };
}

const FAULTS = {
  'a typo for a': withList(['x', 'b', 'c']),
  'a typo for b': withList(['a', 'x', 'c']),
  'a short list': withList(['b', 'c']),
  'a list of one': withList(['c']),
  'a full disk': (world) => MISTAKES['full disk'](world, 'c'),
  'no link to b': (world) => world.virtualWorld.network.partition(['c'], ['b']),
} satisfies Record<string, (world: ServedWorld) => unknown>;

function after(world: ServedWorld, ...faults: ((world: ServedWorld) => unknown)[]): ServedWorld {
  world.advance(1000);
  for (const fault of faults) {
    fault(world);
    world.advance(SETTLING_MS);
  }
  return world;
}

test.each([
  ['a typo for a', OTHER_LIST, 'restart c with --members a,b,c'],
  ['a typo for b', OTHER_LIST, 'restart c with --members a,b,c'],
  ['a short list', OTHER_LIST, 'restart c with --members a,b,c'],
  ['a list of one', 'A member has the wrong member list', 'Restart it with --members a:6379,b:6379,c:6379'],
  ['a full disk', FULL_DISK, 'Free up space or repair the disk'],
  ['no link to b', 'The network between b and c is failing', 'Check the network'],
] as const)('%s at c and a dead master are two causes', async (fault, title, step) => {
  const world = after(formed(), FAULTS[fault], (each) => each.kill('a'));
  for (const host of ['b', 'c']) {
    const { causes, served } = await statusAt(world, host);
    expect(causes.map((cause) => cause.title)).toEqual(['a is down', title]);
    expect(served?.map(({ name }) => name)).toEqual(THREE.members);
    expect(served?.[2]?.state === 'disk fails').toBe(fault === 'a full disk');
    expect(JSON.stringify(causes[1])).toContain(step);
    expect(JSON.stringify(causes)).not.toMatch(/accept-loss|empty (folder|data directory)/);
  }
});

test('each of two deaths has its own time', async () => {
  const world = formed();
  world.kill('c');
  world.advance(60_000);
  after(world, () => world.kill('b'));
  const { causes, timeMs } = await statusAt(world, 'a');
  expect(causes.map((cause) => titleOf(cause, timeMs, 0))).toEqual([
    'c is down since 00:00',
    'b is down since 00:01',
  ]);
});

test.each([
  ['secret', 'c has lost its data', 'can resynchronize only when'],
  ['wrong', 'c is down', 'Give it the password of the others'],
])('a dead member and a new disk with the password "%s" are two causes', async (password, title, step) => {
  const world = after(
    formed(),
    (each) => each.kill('b'),
    (each) => {
      each.loseDisk('c');
      each.start('c', THREE, [password]);
    },
  );
  const { causes } = await statusAt(world, 'a', password === 'wrong' ? ['c'] : []);
  expect(causes.map((cause) => cause.title)).toEqual(['b is down', title]);
  expect(JSON.stringify(causes[1])).toContain(step);
});

test('a member that is cut off from the others is one cause', async () => {
  const world = after(formed(), (each) => each.virtualWorld.network.partition(['c'], ['a', 'b']));
  expect((await statusAt(world, 'a')).causes).toMatchObject([
    { severity: 'at-risk', title: 'c is cut off from a and b' },
  ]);
});

test('the load of the only fresh copy is one cause', async () => {
  const world = after(formed(), (each) => each.kill('b'));
  call(world, 'a', 'EVAL', "for i = 1, 300 do redis.call('SET', i, ('x'):rep(2000)) end", '0');
  const ask = connect(world, 'c', 16379);
  ask('AUTH', PASSWORD);
  ask('BGREWRITEAOF');
  world.advance(1000);
  for (const host of ['a', 'c']) world.kill(host);
  world.loseDisk('a');
  const directives = ['key-load-delay 100000', 'loading-process-events-interval-bytes 1024'];
  for (const host of THREE.members) world.start(host, { ...THREE, directives });
  world.advance(2 * SETTLING_MS);
  expect((await statusAt(world, 'b')).causes).toMatchObject([
    { severity: 'down', title: 'The data are being loaded at c' },
  ]);
});

test('a witness whose process hangs is one cause', async () => {
  const world = after(formed({ members: ['a', 'b'], witnesses: ['c'] }), (each) =>
    each.machine('c').process.pause(),
  );
  expect((await statusAt(world, 'a', ['c'])).causes).toMatchObject([{ severity: 'at-risk', members: ['c'] }]);
});

test('a dead member and a full disk in a cluster are two causes', async () => {
  const world = after(formed({ members: 'abcdefghi'.split(''), isCluster: true }), (each) => {
    each.kill('a');
    MISTAKES['full disk'](each, 'e');
  });
  expect((await statusAt(world, 'b')).causes.map(({ title }) => title)).toEqual(['a is down', FULL_DISK]);
});

test('several members that give no report are one cause, and are not to be killed', async () => {
  const { causes } = await statusAt(formed(), 'a', ['b', 'c']);
  expect(causes).toMatchObject([{ members: ['b', 'c'], advice: [expect.stringContaining('--timeout')] }]);
});

test('a setting that a command has changed is one cause, and a memory limit is not taken back to an unknown one', async () => {
  const world = after(formed(), (each) => {
    call(each, 'a', 'SETRANGE', 'key', '3000000', 'x');
    expect(call(each, 'a', 'CONFIG', 'SET', 'maxmemory', '2mb')).toBe('OK');
  });
  const { causes } = await statusAt(world, 'b');
  expect(causes.map(({ commands }) => commands)).toEqual([
    [expect.stringMatching(/CONFIG SET maxmemory \d+mb$/)],
  ]);
});

test('a replica outside the list is no member, and changes no finding about the members', async () => {
  const world = formed();
  const lines = ['replicaof a 16379', 'masterauth secret', 'requirepass secret'];
  world.components.add({ name: 'x', host: 'x', kind: 'server', port: 6379, lines, logLevel: 'nothing' });
  world.advance(12_000);
  const { causes, served } = await statusAt(
    after(world, (each) => each.kill('c')),
    'a',
  );
  expect(served?.map(({ name }) => name)).toEqual(THREE.members);
  expect(causes.map(({ title }) => title)).toEqual([
    'c is down',
    'A server outside the member list is replicating the data',
    'The members cannot repoint an external replica',
  ]);
});

test('two lost masters of three are one cause, and their shards need no command to recover', async () => {
  const members = 'abcdefghi'.split('');
  const world = after(formed({ members, isCluster: true }));
  const lost = ['a', 'd'];
  for (const host of lost) world.loseDisk(host);
  world.advance(SETTLING_MS);
  expect((await statusAt(world, 'g')).causes).toMatchObject([
    { severity: 'at-risk', title: 'a and d are down', commands: [] },
  ]);
  for (const host of lost) world.start(host);
  world.advance(3 * SETTLING_MS);
  untilReady(world, members);
  expect((await statusAt(world, 'g')).causes).toEqual([]);
});

test('a firewall before the ports for Sentinel clients changes no verdict', async () => {
  const readings = await readingsAt(formed(), 'a');
  const problem = { kind: 'refused', text: 'Connection refused', sinceMs: 0 } as const;
  const byAddress = new Map(readings.byAddress);
  const closing = (host: string) => {
    const address = `${host}:26379`;
    byAddress.set(address, { ...byAddress.get(address)!, response: null, problem });
    const { health, groups, causes } = assess({ ...readings, byAddress }, ['vedette-cli']);
    expect(groups[0].verdict.health).toBe('healthy');
    expect(causes).toMatchObject([{ title: 'The port for Sentinel clients does not answer' }]);
    return health;
  };
  expect(THREE.members.map(closing)).toEqual(['healthy', 'healthy', 'at-risk']);
});

test('members that hang hide neither the failover of their servers nor the dead member', async () => {
  const world = after(formed(), (each) => {
    each.machine('c').process.pause();
    each.kill('a');
  });
  const { served, causes, health } = await statusAt(world, 'b', ['c']);
  expect(served!.map(({ state }) => state).toSpliced(1, 1)).toEqual(['down', 'hanging']);
  expect(served!.filter(({ role }) => role === 'master').map(({ name }) => name)).toEqual(world.masters);
  expect([health, causes[0].title]).toEqual(['at-risk', 'a is down']);
});

test('while a copy and the witness swap their jobs, each member is shown with the job that it does', async () => {
  const world = after(formed({ members: ['a', 'b'], witnesses: ['c'] }), (each) => {
    each.kill('c');
    each.start('c', { members: ['a', 'c'], witnesses: ['b'] });
  });
  for (const host of THREE.members) {
    const { served } = await statusAt(world, host);
    const rows = served!.map(({ name, role }) => `${name} ${role}`);
    expect(rows.sort()).toEqual(['a master', 'b replica', 'c replica']);
  }
});

test('a group that waits does not ask for a witness that it has removed', async () => {
  const world = formed({ members: ['a', 'b'], witnesses: ['w'] });
  world.start('c', THREE);
  for (const host of 'cba') {
    world.kill(host);
    world.start(host, THREE);
    untilReady(world, [host]);
  }
  after(world, () => {
    for (const host of 'wab') world.kill(host);
  });
  const { causes } = await statusAt(world, 'c');
  expect(JSON.stringify(causes)).toContain('If a and b are permanently lost');
});

test('a member that dies while the list grows is named as down', async () => {
  const world = formed();
  const longer = { members: [...THREE.members, 'd', 'e'] };
  for (const host of ['d', 'e']) world.virtualWorld.host(host);
  for (const host of ['d', 'e']) world.start(host, longer);
  untilReady(world, ['d', 'e']);
  world.kill('c');
  for (const host of ['a', 'b']) {
    world.kill(host);
    world.start(host, longer);
    untilReady(world, [host]);
  }
  world.advance(SETTLING_MS);
  expect(headlineOf(await statusAt(world, 'a'), 0)[0]).toContain('c is down');
});

test('an upgraded member is not told to take the settings of the earlier release', async () => {
  const world = formed();
  restart(world, 'c', { ...THREE, directives: ['maxmemory 100mb'] });
  const readings = await readingsAt(world, 'c');
  const titles = (): string[] => assess(readings, ['vedette-cli']).findings.map(({ title }) => title);
  expect(titles()).toContain('The setting maxmemory differs');
  (readings.byAddress.get('a:16379')!.response!.info as Map<string, string>).set('vedette_version', '0.2.0');
  expect(titles()).not.toContain('The setting maxmemory differs');
});
