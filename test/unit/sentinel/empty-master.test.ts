/** Sentinels and a master without persistence that comes back without its data. */
import { describe, expect, it } from 'vitest';
import { SentinelWorld } from '../../support/sentinel-world.js';

const UNGUARDED = 'data-loss-guards no';

interface GroupSettings {
  readonly directives?: readonly string[];
  /** The directives of server-3, if they are others. */
  readonly third?: readonly string[];
}

/** Three servers without persistence and three sentinels, which need longer than a restart to suspect the master. */
function groupOf({ directives = [], third = directives }: GroupSettings = {}): SentinelWorld {
  const group = new SentinelWorld();
  for (let i = 1; i <= 3; i++) {
    group.startServer(`server-${i}`, i === 1 ? null : 'server-1', i === 3 ? third : directives);
  }
  for (let i = 1; i <= 3; i++) group.startSentinel(`sentinel-${i}`, { downAfterMs: 5000 });
  group.untilReady(2, 2);
  expect(group.call('server-1', 'SET', 'key', 'value')).toBe('OK');
  group.advance(1000);
  return group;
}

function restart(group: SentinelWorld, ...names: readonly string[]): void {
  for (const name of names) group.kill(name);
  group.advance(200);
  for (const name of names) group.restart(name);
}

/** Waits until all sentinels name the same other server as master. Returns its name. */
function untilReplaced(group: SentinelWorld): string {
  const names = group.sentinelNames();
  group.until(() => {
    const masters = new Set(names.map((name) => group.masterAt(name)));
    return masters.size === 1 && !masters.has('server-1');
  });
  return group.masterAt(names[0]);
}

function isRefusing(group: SentinelWorld, name: string): boolean {
  return group.service(name).replication.guard.isRefusing;
}

describe('a master that comes back empty', () => {
  it('is replaced at once by a replica that has kept the data, and copies them', () => {
    const group = groupOf();
    restart(group, 'server-1');
    const sinceMs = group.nowMs;
    const master = untilReplaced(group);
    expect(group.nowMs - sinceMs).toBeLessThan(500);
    expect(group.call(master, 'GET', 'key')).toBe('value');
    group.until(() => group.call('server-1', 'GET', 'key') === 'value');
    // The leader demotes it. Without that it would accept writes for 8 s, which would be lost.
    expect(group.nowMs - sinceMs).toBeLessThan(1500);
    expect(group.has('+empty-master')).toBe(true);
  });

  it('is replaced by sentinels that return within the window', () => {
    const group = groupOf();
    const sentinels = group.sentinelNames();
    for (const name of sentinels) group.kill(name);
    restart(group, 'server-1');
    group.advance(8000);
    for (const name of sentinels) group.restart(name);
    expect(group.call(untilReplaced(group), 'GET', 'key')).toBe('value');
  });

  it('empties its replicas without the guards, as in Redis', () => {
    const group = groupOf({ directives: [UNGUARDED] });
    for (const name of group.sentinelNames()) group.kill(name);
    restart(group, 'server-1');
    group.advance(10_000);
    expect(group.call('server-2', 'GET', 'key')).toBeNull();
  });

  it('is replaced although clients have written to it before its replicas could ask', () => {
    const group = groupOf();
    group.virtualWorld.network.partition('server-1', 'server-2');
    group.virtualWorld.network.partition('server-1', 'server-3');
    group.member('server-1').replaceMachine();
    group.restart('server-1');
    expect(group.call('server-1', 'SET', 'other', 'value')).toBe('OK');
    group.advance(1000);
    group.virtualWorld.network.heal();
    expect(group.call(untilReplaced(group), 'GET', 'key')).toBe('value');
  });

  it('gives no snapshot to a replica without guards', () => {
    const group = groupOf({ third: [UNGUARDED, 'replica-priority 1'] });
    restart(group, 'server-1');
    expect(untilReplaced(group)).toBe('server-3');
    expect(group.call('server-3', 'GET', 'key')).toBe('value');
  });

  it('is not preferred as long as it is empty, when the new master fails as well', () => {
    const group = groupOf();
    group.call('server-1', 'CONFIG', 'SET', 'repl-diskless-sync-delay', '60');
    for (const name of ['server-2', 'server-3']) {
      group.call(name, 'CONFIG', 'SET', 'repl-diskless-sync-delay', '60');
    }
    restart(group, 'server-1');
    const second = untilReplaced(group);
    group.advance(500);
    group.kill(second);
    const third = second === 'server-2' ? 'server-3' : 'server-2';
    group.until(() => group.sentinelNames().every((name) => group.masterAt(name) !== second));
    expect(group.masterAt('sentinel-1')).toBe(third);
    expect(group.call(third, 'GET', 'key')).toBe('value');
  });

  it('is replaced when the sentinels and a replica with a snapshot have restarted with it', () => {
    const group = groupOf();
    expect(group.call('server-2', 'SAVE')).toBe('OK');
    restart(group, 'server-1', 'server-2', 'server-3', ...group.sentinelNames());
    expect(untilReplaced(group)).toBe('server-2');
    expect(group.call('server-2', 'GET', 'key')).toBe('value');
  });

  it('keeps its role and its new writes if a majority of sentinels returns after the window', () => {
    const group = groupOf();
    group.kill('sentinel-2');
    group.kill('sentinel-3');
    restart(group, 'server-1');
    group.advance(9500);
    expect(String(group.call('server-1', 'SET', 'other', 'value'))).toContain('LOADING');
    expect(isRefusing(group, 'server-2')).toBe(true);
    group.advance(600);
    expect(group.call('server-1', 'SET', 'other', 'value')).toBe('OK');
    group.restart('sentinel-2');
    group.advance(20_000);
    expect(group.masterAt('sentinel-1')).toBe('server-1');
    expect(group.call('server-2', 'MGET', 'key', 'other')).toEqual([null, 'value']);
  });

  it('is refused until the guards are switched off, also if REPLICAOF is repeated', () => {
    const group = groupOf();
    for (const name of group.sentinelNames()) group.kill(name);
    restart(group, 'server-1');
    group.until(() => isRefusing(group, 'server-2'));
    expect(group.call('server-2', 'REPLICAOF', group.address('server-1'), 6379)).toContain(
      'Already connected',
    );
    group.advance(1000);
    expect(isRefusing(group, 'server-2')).toBe(true);
    expect(group.call('server-2', 'CONFIG', 'SET', 'data-loss-guards', 'no')).toBe('OK');
    expect(['server-2', 'server-3'].map((name) => isRefusing(group, name))).toEqual([false, true]);
  });
});

describe('a master that is empty on purpose', () => {
  it('empties its replicas with FLUSHALL, also one that missed it', () => {
    const group = groupOf({ directives: ['enable-debug-command yes'] });
    group.virtualWorld.network.partition('server-1', 'server-3');
    group.advance(70_000);
    expect(group.call('server-1', 'FLUSHALL')).toBe('OK');
    expect(group.call('server-1', 'DEBUG', 'CHANGE-REPL-ID')).toBe('OK');
    group.virtualWorld.network.heal();
    group.until(() => group.call('server-3', 'GET', 'key') === null);
    group.advance(5000);
    expect(group.masterAt('sentinel-1')).toBe('server-1');
    expect(group.has('+empty-master')).toBe(false);
  });

  it('is followed by servers that are empty as well', () => {
    const group = new SentinelWorld();
    for (let i = 1; i <= 3; i++) group.startServer(`server-${i}`, i === 1 ? null : 'server-1');
    group.startSentinel('sentinel-1', { quorum: 1 });
    group.untilReady(2, 0);
    restart(group, 'server-1', 'server-2', 'server-3');
    group.until(() =>
      ['server-2', 'server-3'].every((name) => group.service(name).replication.asReplica?.link.isUp),
    );
    expect(group.masterAt('sentinel-1')).toBe('server-1');
  });

  it('is followed by a server with other data that is told to', () => {
    const group = groupOf();
    group.startServer('server-4', null);
    group.startServer('server-5', null);
    group.call('server-4', 'SET', 'old', 'value');
    group.call('server-4', 'REPLICAOF', group.address('server-5'), 6379);
    group.until(() => group.call('server-4', 'GET', 'old') === null);
  });
});

it('a replica that restarts with its log goes on following the master that has started without data', () => {
  const group = new SentinelWorld();
  const directives = ['appendonly yes', 'appendfsync always'];
  for (let i = 1; i <= 2; i++) group.startServer(`server-${i}`, i === 1 ? null : 'server-1', directives);
  group.startSentinel('sentinel-1', { quorum: 1, downAfterMs: 5000 });
  group.untilReady(1, 0);
  group.call('server-1', 'SET', 'key', 'value');
  group.advance(100);
  restart(group, 'server-2');
  group.until(() => group.service('server-2').replication.asReplica?.link.isUp === true);
  expect(group.has('+empty-master')).toBe(false);
});

describe('a replica that has never synchronized', () => {
  function withNewReplica(prepare: (group: SentinelWorld) => void): SentinelWorld {
    const group = new SentinelWorld();
    group.startServer('server-1', null, ['appendonly yes', 'repl-diskless-sync-delay 600']);
    group.startServer('server-2', null);
    group.advance(200);
    group.call('server-1', 'SET', 'key', 'value');
    prepare(group);
    group.call('server-2', 'REPLICAOF', group.address('server-1'), 6379);
    group.until(() => group.service('server-1').replication.replicas.count === 1);
    group.startSentinel('sentinel-1', { downAfterMs: 1000, quorum: 1 });
    group.advance(3000);
    group.kill('server-1');
    group.advance(10_000);
    return group;
  }

  it.each([
    ['is empty', () => undefined],
    ['has other data', (group: SentinelWorld) => void group.call('server-2', 'SET', 'other', '1')],
  ])('and %s is not promoted, so the master returns with its data', (_, prepare) => {
    const group = withNewReplica(prepare);
    expect(group.call('server-2', 'INFO', 'replication')).toMatch(
      /replica_dataset:unsynchronised\s+slave_priority:0/,
    );
    expect(String(group.call('sentinel-1', 'SENTINEL', 'RANKING', 'mymaster'))).toContain('ACCEPT-LOSS');
    group.restart('server-1');
    group.advance(20_000);
    expect([group.masterAt('sentinel-1'), group.call('server-1', 'GET', 'key')]).toEqual([
      'server-1',
      'value',
    ]);
  });

  it('is promoted when the operator gives up the data', () => {
    const group = withNewReplica(() => undefined);
    expect(String(group.call('sentinel-1', 'SENTINEL', 'FAILOVER', 'mymaster', 'ACCEPT-LOSS'))).toMatch(
      /^OK/,
    );
    expect(untilReplaced(group)).toBe('server-2');
  });
});
