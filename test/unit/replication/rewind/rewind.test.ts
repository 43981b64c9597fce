import { describe, expect, it } from 'vitest';
import { RewindPoints } from '../../../../src/failover/durable/rewind-points.js';
import { DEAD_WRITE, DivergedGroup } from '../../../support/diverged-group.js';

const LIBRARY = "#!lua name=dead\nredis.register_function('dead', function() return 1 end)";

function partedGroup(...layout: ConstructorParameters<typeof DivergedGroup>): DivergedGroup {
  return new DivergedGroup(...layout).watch();
}

function expectReturn(group: DivergedGroup, counts: { loads?: number; copies: number }): void {
  expect(group.awaitReturn()).toBeNull();
  expect({ loads: group.loads, copies: group.fullSyncs }).toMatchObject(counts);
  group.write();
}

describe('a replaced master that runs', () => {
  it.each(['three', 'five', 'witness', 'shard', 'sentinels'] as const)(
    'drops its unconfirmed writes without a copy (%s)',
    (shape) => {
      const group = partedGroup({ shape });
      group.call('a', 'SET', 'timed', 1, 'EX', 1000);
      group.divergeMaster(DEAD_WRITE, ['PERSIST', 'timed'])();
      expectReturn(group, { loads: 1, copies: 0 });
    },
  );

  it('drops a function too, also if its base consists of commands', () => {
    const group = partedGroup({ directives: ['aof-use-rdb-preamble no'] });
    group.divergeMaster(['FUNCTION', 'LOAD', LIBRARY])();
    expectReturn(group, { loads: 1, copies: 0 });
    expect(group.call('a', 'FUNCTION', 'LIST')).toEqual([]);
  });

  it('loads nothing if only its stream has gone on, and its log stays valid', () => {
    const group = partedGroup();
    group.divergeMaster(['PUBLISH', 'news', 'unheard'])();
    expectReturn(group, { loads: 0, copies: 0 });
    expect(group.rewinds).toBe(1);
    group.each('a', 'kill');
    group.each('a', 'start');
    expectReturn(group, { loads: 1, copies: 0 });
  });

  it('goes back to its base', () => {
    const group = partedGroup();
    group.call('a', 'BGREWRITEAOF');
    group.untilHolds(() => !group.service('a').persistence.aof.rewrites.isRunning);
    group.divergeMaster(DEAD_WRITE)();
    expectReturn(group, { loads: 1, copies: 0 });
  });

  it('takes a copy if its base has an unconfirmed write', () => {
    const group = partedGroup();
    group.divergeMaster(DEAD_WRITE, ['BGREWRITEAOF'])();
    expectReturn(group, { loads: 0, copies: 1 });
  });

  it.each(['.incr.aof', '.base.rdb'])('takes a copy if its %s file is damaged', (ending) => {
    const group = partedGroup();
    const heal = group.divergeMaster(DEAD_WRITE);
    const [path, text] = group.filesOf('a').find(([name]) => name.endsWith(ending))!;
    group.member('a').host.disk.put(path, text.replace(/key-1|ctime/, 'other'));
    heal();
    expectReturn(group, { copies: 1 });
  });

  it.each([[DEAD_WRITE], [['PUBLISH', 'news', 1]]])(
    'gets the right data if its log cannot be cut after %j',
    (command) => {
      const group = partedGroup();
      group.divergeMaster(command)();
      group.until(() => group.rewinds > 0);
      const fix = group
        .member('a')
        .host.disk.faults.add({ operation: 'write', code: 'EIO', path: '.incr.aof' });
      group.until(() => group.stage === 'idle');
      fix();
      expect(group.awaitReturn()).toBeNull();
      group.each('a', 'kill');
      group.each('a', 'start');
      expect(group.awaitReturn()).toBeNull();
    },
  );
});

describe('a replaced master that starts', () => {
  it.each([
    ['three', 'kill'],
    ['three', 'lose power'],
    ['three', 'reboot'],
    ['shard', 'kill'],
  ] as const)('loads its log once (%s, %s)', (shape, end) => {
    const group = partedGroup({ shape, fsync: 'always' });
    const heal = group.divergeMaster(DEAD_WRITE);
    group.each('a', end);
    heal();
    group.each('a', 'start');
    expectReturn(group, { loads: 1, copies: 0 });
  });

  it.each([
    ['whole', ''],
    ['recovering', '*3\r\n$3\r\nSE'],
  ])('is as %s after the cut as it would be without it', (state, tornEnd) => {
    const group = partedGroup();
    const heal = group.divergeMaster(DEAD_WRITE);
    group.each('a', 'kill');
    const [path, text] = group.filesOf('a').find(([name]) => name.endsWith('.incr.aof'))!;
    group.member('a').host.disk.put(path, text + tornEnd);
    heal();
    group.each('a', 'start');
    group.until(() => group.stateOf('a')!.hasStarted);
    expect([group.rewinds, group.stateOf('a')!.status().isRecovering]).toEqual([1, state === 'recovering']);
  });

  it('loads all of its log if no member answers, and goes back later', () => {
    const group = partedGroup();
    const heal = group.divergeMaster(DEAD_WRITE);
    group.each('a', 'kill');
    group.each('a', 'start');
    group.untilHolds(() => group.stateOf('a')!.hasStarted, 1000);
    expect(group.service('a').server.keyspace.databases[0].exists('dead')).toBe(true);
    heal();
    expectReturn(group, { loads: 2, copies: 0 });
  });

  it('takes no step in each turn while it is recovering and ahead of its master', () => {
    const group = partedGroup({ directives: ['rdb-key-save-delay 200000'] });
    const heal = group.divergeMaster(['SET', 'dead', 'x'.repeat(50_000)], ['BGREWRITEAOF']);
    group.each('a', 'lose power');
    group.each('a', 'start');
    group.untilHolds(() => group.stateOf('a')!.hasStarted);
    heal();
    const { server, replication } = group.service('a');
    group.until(() => replication.history.offset > replication.group['machine'].follower.intactAtOffset);
    let steps = 0;
    // The answer to a member's waiting question makes such a turn.
    replication.group.stepListeners.push(() => {
      if (++steps < 100) server.platform.timers.endOfTurn(() => server.scheduleTurnEnd());
    });
    group.call('a', 'PING');
    group.advance(50);
    expect(steps).toBeLessThan(20);
  });

  it('does not load a log that a snapshot replaces, and shows no empty dataset meanwhile', () => {
    const group = partedGroup({ directives: ['rdb-key-save-delay 50000'] });
    group.startWithUselessLog();
    expect(String(group.call('a', 'GET', 'key-1'))).toContain('LOADING');
    expectReturn(group, { loads: 0, copies: 1 });
    expect(group.call('a', 'GET', 'key-1')).toBe('1');
  });
});

describe('the reply to REPLCONF HISTORY', () => {
  const group = 'a'.repeat(40);

  it('keeps its fields', () => {
    const text = `HISTORY 3.${group}@${group} 17 1 0 ${'b'.repeat(40)}:5:90 ${'c'.repeat(40)}:5:17`;
    expect(RewindPoints.parse(text)?.text).toBe(text);
  });

  it.each(['', 'ERR Unrecognized REPLCONF option: history', 'HISTORY 3 0 0 0 '])(
    'is no offer if it is "%s"',
    (text) => {
      expect(RewindPoints.parse(text)).toBeNull();
    },
  );
});
