/** What `vedette status` prints: one finding for one cause, members by their names, and no command that needs editing. */
import { describe, expect, test } from 'vitest';
import type { Status } from '../../../../src/operations/monitoring/model/status.js';
import { corruptFiles } from '../../../simulator/serve/file-corruption.js';
import { MISTAKES } from '../../../simulator/serve/mistakes.js';
import { Bench, NAME, type Layout } from '../../../simulation/verdict/bench.js';
import { PASSWORD } from '../../../simulator/serve/served-world.js';
import { statusAt } from '../../../simulation/verdict/served-experiment.js';
import { printed } from '../../../support/printed-status.js';
import {
  call,
  connect,
  formed,
  LIMIT_MS,
  restart,
  THREE,
  untilReady,
} from '../../../support/served-calls.js';

const flat = (status: Status): string => printed(status).replace(/\s+/g, ' ');

describe('vedette serve', () => {
  test('tells a dead member once, by its name, and keeps all findings in the model', async () => {
    const world = formed();
    world.advance(60_000 - (world.nowMs % 60_000) + 2000);
    world.kill('a');
    world.advance(3000);
    const status = await statusAt(world, 'b');
    expect(printed(status).replaceAll(/vedette \d\S+/g, 'vedette')).toBe(
      [
        'AT RISK: a is down since 00:01.',
        '  The group is available, but cannot tolerate another failure.',
        '',
        'MEMBER  ROLE     STATE  LAG  VERSION',
        'a       replica  down',
        'b       master   up          vedette',
        'c       replica  up     0 B  vedette',
        '',
        'Details: Connecting fails (Connection refused). Restart a with the usual command',
        '  line or service. If a machine is lost, replace it (docs/operating.md has the',
        '  steps).',
        '',
      ].join('\n'),
    );
    expect(status.findings.map(({ code }) => code)).toEqual(['no-successor', 'member-down']);
    expect(status.members).toHaveLength(6);

    world.losePower('c');
    world.until(() => world.conditionsOf('b').some((note) => note.includes('accept-loss')), LIMIT_MS);
    const { causes } = await statusAt(world, 'b');
    expect(causes).toMatchObject([
      { severity: 'down', title: 'a is down', commands: [] },
      { severity: 'down', title: 'c is down', commands: ['vedette group accept-loss b'] },
    ]);
  });

  test('names an awaited member that the list lacks, and the step after accept-loss', async () => {
    const world = formed();
    world.kill('c');
    world.start('d', { members: ['a', 'b', 'd'] });
    untilReady(world, ['d']);
    for (const host of 'abd') world.kill(host);
    world.start('a');
    world.advance(10_000);
    const text = flat(await statusAt(world, 'a'));
    expect(text).toContain('Start d too.');
    expect(text).toMatch(/If b, c and d are permanently lost.*start them with empty data directories/);
  });

  test('at a new member does not take the one that it replaces for hanging', async () => {
    const world = formed();
    world.start('d', { members: ['a', 'b', 'd'] });
    untilReady(world, ['d']);
    const text = flat(await statusAt(world, 'd'));
    expect(text).toMatch(/ c replica up /);
    expect(text).not.toContain('does not answer');
  });

  test('names a command that is renamed at one member, and not its new name', async () => {
    const world = formed();
    world.kill('c');
    world.start('c', { ...world.machine('c').options, directives: ['rename-command FLUSHDB hidden-name'] });
    world.advance(3000);
    const text = flat(await statusAt(world, 'b'));
    expect(text).toContain('disagree on setting rename-command');
    expect(text).not.toContain('hidden-name');
  });

  test('names a different maxmemory once, also while CONFIG SET hides the difference', async () => {
    const world = formed();
    world.kill('c');
    world.start('c', { ...world.machine('c').options, directives: ['maxmemory 2gb'] });
    untilReady(world, ['c']);
    world.advance(3000);
    const titles = async (): Promise<string[]> => [
      ...new Set((await statusAt(world, 'b')).findings.map(({ title }) => title)),
    ];
    expect(await titles()).toEqual(['The setting maxmemory differs']);

    expect(call(world, 'b', 'CONFIG', 'SET', 'maxmemory', '3gb')).toBe('OK');
    world.advance(3000);
    expect(await titles()).toContain('The --config files differ');
  });

  test('tells a member that hangs from one whose server hangs', async () => {
    const world = formed();
    const hanging = await statusAt(world, 'b', ['c']);
    expect(hanging.health).toBe('at-risk');
    expect(hanging.served?.map(({ state }) => state)).toEqual(['up', 'up', 'hanging']);
    expect(flat(hanging)).toContain('Restart the member c');

    world.virtualWorld.process('c/server')!.pause();
    world.advance(3000);
    const status = await statusAt(world, 'b');
    expect(flat(status)).toContain('c replica server down');
    expect(status.causes.map(({ title }) => title)).toEqual(['The server of c is down']);
  });

  test('offers no accept-loss while a member only hangs', async () => {
    const world = formed();
    const [master] = world.masters;
    const [frozen, dead] = ['a', 'b', 'c'].filter((host) => host !== master);
    world.freeze(frozen);
    world.kill(dead);
    world.until(() => world.conditionsOf(master).some((note) => note.includes('accept-loss')), LIMIT_MS);
    const status = await statusAt(world, master, [frozen]);
    expect(status.health).toBe('down');
    expect(flat(status)).toContain('the process hangs');
    expect(flat(status)).not.toContain('accept-loss');
  });

  test('names damaged files briefly, and offers no stale copy in their place', async () => {
    const world = formed();
    world.kill('c');
    call(world, 'a', 'SET', 'key', 'late');
    world.advance(1500);
    for (const host of ['a', 'b']) world.kill(host);
    for (const host of ['a', 'b']) corruptFiles(world, host, /\.manifest$/);
    for (const host of ['a', 'b', 'c']) world.start(host);
    world.advance(15_000);
    const status = await statusAt(world, 'c');
    expect(status.causes[0]!.title).toBe('A member has corrupt files');
    expect(flat(status)).not.toMatch(/accept-loss|has taken over|(\\x00){5}/);
  });

  test('promises no take-over while the only copy is away, and the witness becomes a copy', async () => {
    const world = formed();
    for (const host of 'abc') restart(world, host, { members: ['a', 'b'], witnesses: ['c'] });
    const [master] = world.masters;
    const stale = master === 'a' ? 'b' : 'a';
    world.kill(stale);
    world.advance(3000);
    call(world, master!, 'SET', 'key', 'late');
    world.kill(master!);
    world.terminate('c');
    world.until(() => !world.isRunning('c'), LIMIT_MS);
    for (const host of [stale, 'c']) world.start(host, THREE);
    world.advance(6000);
    for (const host of [stale, 'c'])
      expect(flat(await statusAt(world, host))).toContain('The group accepts no writes.');
  });

  test('offers no stale copy while the last master may come back', async () => {
    const world = formed();
    for (const host of ['a', 'b']) world.kill(host);
    world.advance(12_000);
    const text = flat(await statusAt(world, 'c'));
    expect(text).toContain('c may lack the last writes');
    expect(text).not.toMatch(/accept-loss|has taken over/);
  });

  test.each([
    [['a', 'b'], [], /accept-loss|Restart/],
    [['a'], ['c'], /accept-loss/],
  ])('full disks at %o, with %o dead, get no other step', async (full, dead, wrong) => {
    const world = formed();
    for (const host of dead) world.kill(host);
    for (const host of full) MISTAKES['full disk'](world, host);
    const ask = connect(world, 'b', 6379, 1000);
    ask('AUTH', PASSWORD);
    expect(ask('SET', 'key', 'value')).not.toBe('OK');
    world.advance(12_000);
    const text = flat(await statusAt(world, 'b'));
    expect(text).toContain('a cannot write to');
    expect(text).not.toMatch(wrong);
  });

  test.each([[['a', 'x', 'c']], [['a', 'b', 'c', 'x', 'typo']]])(
    'the list %o at one member is the cause',
    async (members) => {
      const world = formed();
      world.kill('c');
      for (const host of members) world.virtualWorld.host(host);
      world.start('c', { members });
      world.advance(15_000);
      const status = await statusAt(world, 'a');
      expect(flat(status)).toMatch(
        /^AT RISK: c has a different member list\..*restart c with --members a,b,c\./,
      );
      expect(status.causes.map(({ title }) => title)).toEqual(['c has a different member list']);
      expect(flat(await statusAt(world, 'c'))).toContain('restart c with --members a,b,c.');
    },
  );

  test('counts only the clients and the commands of applications', async () => {
    const world = formed();
    const traffic = async () =>
      (await statusAt(world, 'b')).served?.map(({ clients, commandsPerSecond }) => [
        clients,
        commandsPerSecond,
      ]);
    expect(await traffic()).toEqual([0, 1, 2].map(() => [0, 0]));
    const ask = connect(world, 'b');
    ask('AUTH', 'secret');
    const counted = (): number =>
      Number(/application_commands:(\d+)/.exec(String(ask('INFO', 'clients')))![1]);
    const before = counted();
    for (let count = 0; count < 10; count++) ask('INCR', 'n');
    world.advance(3000);
    expect(counted() - before).toBe(11);
    expect(call(world, 'c', 'GET', 'n')).toBe('10');
    expect((await traffic())?.map(([clients]) => clients)).toEqual([2, 0, 0]);
  });
});

describe.each([
  { mode: 'sentinel', isDurable: false },
  { mode: 'sentinel', isDurable: true },
  { mode: 'cluster', isDurable: false },
  { mode: 'cluster', isDurable: true },
] as const)('%o', (kind) => {
  const started = (layout: Partial<Layout> = {}): Bench => {
    const usual = { isFast: false, replicas: 2, voters: 3, login: 'password', hosts: null } as const;
    const bench = new Bench({ ...usual, ...kind, ...layout }, 1);
    bench.start(() => []);
    return bench;
  };
  /** The titles of the causes that a change adds. */
  const added = async (bench: Bench, change: () => unknown): Promise<string[]> => {
    const before = (await bench.status()).causes.map(({ title }) => title);
    change();
    bench.world.advance(6000);
    return (await bench.status()).causes.map(({ title }) => title).filter((title) => !before.includes(title));
  };

  test.each([
    [['server-1']],
    [['server-2']],
    [['server-2', 'server-3']],
    [['server-1', 'server-2', 'server-3']],
  ])('the death of %o is one cause', async (names) => {
    const bench = started();
    const titles = await added(bench, () => names.forEach((name) => bench.world.kill(name)));
    expect(titles).toEqual([expect.stringMatching(/ (is|are) down$/)]);
    for (const name of names) expect(titles[0]).toContain(bench.addressOf(name));
  });

  test('a dead replica does not hide that the other one may not take over', async () => {
    const bench = started();
    const setting =
      kind.mode === 'sentinel' ? ['replica-priority', '0'] : ['cluster-replica-no-failover', 'yes'];
    bench.call('server-3', 'CONFIG', 'SET', ...setting);
    bench.world.kill('server-2');
    bench.world.advance(6000);
    const commands = (await bench.status()).causes.flatMap((cause) => cause.commands);
    expect(commands).toContainEqual(expect.stringContaining(`CONFIG SET ${setting[0]}`));
  });

  if (kind.mode !== 'sentinel') return;

  test('a host with a server and a sentinel is one cause', async () => {
    const bench = started({ hosts: 3 });
    expect(await added(bench, () => bench.hostOf('server-2').powerLoss())).toHaveLength(1);
  });

  test('a wrong password of the sentinels is one cause', async () => {
    const bench = started();
    const change = () =>
      bench.voters.forEach((name) => bench.call(name, 'SENTINEL', 'SET', NAME, 'auth-pass', 'x'));
    expect(await added(bench, change)).toEqual(['Sentinels have a missing or wrong auth-pass']);
  });
});
