/** What sentinels do with each kind of server. The servers have no guards, so they behave as those of Redis. */
import { describe, expect, it } from 'vitest';
import {
  MASTER_NAME,
  SERVER_PORT,
  SentinelWorld,
  type SentinelSettings,
} from '../../../support/sentinel-world.js';

const STOCK = ['data-loss-guards no', 'aof-resume-replication no'];
const AOF = ['appendonly yes'];
const SLOW = { downAfterMs: 30_000, failoverTimeoutMs: 180_000 };
const KEYS = 300;

function startGroup(
  servers: number,
  settings: SentinelSettings = {},
  lines: readonly string[] = [],
): SentinelWorld {
  const group = new SentinelWorld();
  for (let i = 1; i <= servers; i++)
    group.startServer(`server-${i}`, i === 1 ? null : 'server-1', [...STOCK, ...lines]);
  for (let i = 1; i <= 3; i++) group.startSentinel(`sentinel-${i}`, settings);
  group.untilReady(servers - 1, 2);
  // As in Redis, a full resynchronization begins after a delay.
  for (let i = 1; i <= servers; i++) {
    group.call(`server-${i}`, 'CONFIG', 'SET', 'repl-diskless-sync-delay', 5);
    group.call(`server-${i}`, 'CONFIG', 'REWRITE');
  }
  return group;
}

function write(group: SentinelWorld, server: string, prefix: string, count = KEYS): void {
  group.call(
    server,
    'MSET',
    ...Array.from({ length: count }, (_, index) => [`${prefix}:${index}`, 1]).flat(),
  );
  group.advance(20);
}

function restart(group: SentinelWorld, name: string): void {
  group.kill(name);
  group.advance(200);
  group.restart(name);
}

function replace(group: SentinelWorld, name: string): string {
  group.kill(name);
  group.until(() => group.sentinelNames().every((sentinel) => group.masterAt(sentinel) !== name));
  group.advance(1000);
  return group.masterAt('sentinel-1');
}

/** Replaces a server by another one at its address, which keeps its name in the test. */
function reuseAddress(group: SentinelWorld, name: string, lines: readonly string[] = []): void {
  const text = [
    `port ${SERVER_PORT}`,
    'bind *',
    'protected-mode no',
    'save ""',
    'repl-diskless-sync-delay 0',
    ...STOCK,
    ...lines,
  ];
  const { disk } = group.processOf(name);
  disk.replaceFileSync(group.member(name).configPath, Buffer.from(`${text.join('\n')}\n`), 0o644);
  if (disk.statusSync('dump.rdb') !== null) disk.unlinkSync('dump.rdb');
  group.kill(name);
  group.restart(name);
}

function entryOf(group: SentinelWorld, name: string): Record<string, string> | undefined {
  return group.maps('sentinel-1', 'REPLICAS', MASTER_NAME).find(({ ip }) => ip === group.address(name));
}

const sizesOf = (group: SentinelWorld, ...names: string[]) => names.map((name) => group.call(name, 'DBSIZE'));
const SERVERS = ['server-1', 'server-2', 'server-3'];

describe('a master that restarts before its timeout', () => {
  it.each([
    ['empty', () => undefined],
    ['from an old snapshot', (group: SentinelWorld) => group.call('server-1', 'SAVE')],
  ])('%s is replaced before its replicas copy it', (_, prepare) => {
    const group = startGroup(3, SLOW);
    write(group, 'server-1', 'old', 10);
    prepare(group);
    write(group, 'server-1', 'new');
    restart(group, 'server-1');
    group.advance(200);
    expect(group.masterAt('sentinel-1')).not.toBe('server-1');
    expect(group.role('server-1')).toBe('slave');
    group.advance(15_000);
    expect(sizesOf(group, ...SERVERS)).toEqual(Array(3).fill(KEYS + 10));
  });

  it('from an old snapshot with as many keys is replaced', () => {
    const group = startGroup(2, SLOW);
    group.call('server-1', 'SET', 'counter', 1);
    group.call('server-1', 'SAVE');
    group.call('server-1', 'INCR', 'counter');
    group.advance(20);
    restart(group, 'server-1');
    group.advance(15_000);
    expect(group.call('server-1', 'GET', 'counter')).toBe('2');
  });

  it('passes its failure on to its successor at no moment of the switch', () => {
    const group = startGroup(2, SLOW);
    const { events, masters } = group.sentinel('sentinel-1');
    const failures: unknown[] = [];
    const publish = events.publish.bind(events);
    events.publish = (event) => {
      if (event.kind === 'replica-found') failures.push(masters.get(MASTER_NAME)?.hasFailed);
      publish(event);
    };
    write(group, 'server-1', 'key');
    restart(group, 'server-1');
    group.advance(1000);
    expect(failures).toEqual([false]);
  });

  it('is replaced if only one sentinel has guards', () => {
    const group = new SentinelWorld();
    group.startServer('server-1', null, [...STOCK, 'repl-diskless-sync-delay 5']);
    group.startServer('server-2', 'server-1', STOCK);
    for (const [i, guards] of ['no', 'no', 'yes'].entries())
      group.startSentinel(`sentinel-${i + 1}`, { ...SLOW, lines: [`data-loss-guards ${guards}`] });
    group.untilReady(1, 2);
    write(group, 'server-1', 'key');
    restart(group, 'server-1');
    group.advance(15_000);
    expect(sizesOf(group, 'server-1', 'server-2')).toEqual([KEYS, KEYS]);
  });

  it('is replaced by sentinels that have restarted with it', () => {
    const group = startGroup(2, SLOW);
    write(group, 'server-1', 'key');
    group.advance(2000);
    const names = ['server-1', ...group.sentinelNames()];
    for (const name of names) group.kill(name);
    for (const name of names) group.restart(name);
    group.advance(15_000);
    expect(sizesOf(group, 'server-1', 'server-2')).toEqual([KEYS, KEYS]);
  });

  it.each([
    ['its whole AOF', AOF, (group: SentinelWorld) => group.kill('server-1')],
    [
      'the snapshot of its shutdown',
      [],
      (group: SentinelWorld) => group.send('server-1', ['SHUTDOWN', 'SAVE'], () => undefined),
    ],
  ])('with %s stays the master', (_, lines, stop) => {
    const group = startGroup(3, SLOW, lines);
    write(group, 'server-1', 'key');
    stop(group);
    group.advance(2000);
    group.restart('server-1');
    group.advance(15_000);
    expect(group.has('+try-failover')).toBe(false);
    expect(sizesOf(group, ...SERVERS)).toEqual(Array(3).fill(KEYS));
  });

  it('is replaced by the replica that an operator has promoted while no sentinel ran', () => {
    const group = startGroup(2, SLOW);
    write(group, 'server-1', 'old');
    group.advance(2000);
    for (const name of group.sentinelNames()) group.kill(name);
    group.send('server-1', ['SHUTDOWN', 'SAVE'], () => undefined);
    group.advance(2000);
    group.call('server-2', 'REPLICAOF', 'NO', 'ONE');
    write(group, 'server-2', 'new', 10);
    group.restart('server-1');
    group.advance(120_000);
    for (let i = 1; i <= 3; i++) group.restart(`sentinel-${i}`);
    group.advance(20_000);
    expect(sizesOf(group, 'server-1', 'server-2')).toEqual([KEYS + 10, KEYS + 10]);
  });

  it('with its whole AOF stays the master although a replica that was cut off has more keys', () => {
    const group = startGroup(2, SLOW, AOF);
    write(group, 'server-1', 'old');
    const heal = group.virtualWorld.network.partition(['server-1'], ['server-2']);
    group.call('server-1', 'FLUSHALL');
    write(group, 'server-1', 'new', 10);
    restart(group, 'server-1');
    group.advance(500);
    heal();
    group.advance(80_000);
    expect(sizesOf(group, 'server-1', 'server-2')).toEqual([10, 10]);
  });

  it.each(['no', 'yes'])(
    'without persistence stays empty in a cold start (guards of the servers: %s)',
    (guards) => {
      const group = startGroup(2, {}, [`data-loss-guards ${guards}`]);
      write(group, 'server-1', 'key');
      // A full resynchronization leaves a snapshot with the keys at the replica.
      group.call('server-1', 'DEBUG', 'CHANGE-REPL-ID');
      group.call('server-1', 'CLIENT', 'KILL', 'TYPE', 'replica');
      group.advance(20_000);
      write(group, 'server-1', 'later');
      group.advance(70_000);
      expect(group.processOf('server-2').disk.statusSync('dump.rdb')?.sizeBytes).toBeGreaterThan(KEYS);
      const names = ['server-1', 'server-2', ...group.sentinelNames()];
      for (const name of names) group.kill(name);
      for (const name of names) group.restart(name);
      group.advance(20_000);
      expect(sizesOf(group, 'server-1', 'server-2')).toEqual([0, 0]);
    },
  );

  it('stays the master after FLUSHALL', () => {
    const group = startGroup(2, SLOW);
    write(group, 'server-1', 'key');
    group.advance(11_000);
    group.call('server-1', 'FLUSHALL');
    group.advance(20);
    restart(group, 'server-1');
    group.advance(15_000);
    expect(group.has('+try-failover')).toBe(false);
  });

  it('erases its replicas without guards, as in Redis', () => {
    const group = startGroup(2, { ...SLOW, lines: ['data-loss-guards no'] });
    write(group, 'server-1', 'key');
    restart(group, 'server-1');
    group.advance(15_000);
    expect(sizesOf(group, 'server-1', 'server-2')).toEqual([0, 0]);
    expect(group.file('sentinel-1')).not.toContain('vedette-history');
  });
});

describe('a former master', () => {
  it.each([
    ['empty', []],
    ['with its AOF', AOF],
  ])('that returns %s is demoted immediately', (_, lines) => {
    const group = startGroup(3, {}, lines);
    write(group, 'server-1', 'key');
    replace(group, 'server-1');
    group.restart('server-1');
    group.advance(300);
    expect(group.role('server-1')).toBe('slave');
  });

  function strand(): SentinelWorld {
    const group = startGroup(2, {}, AOF);
    write(group, 'server-1', 'old');
    write(group, replace(group, 'server-1'), 'new', 10);
    group.kill('server-2');
    group.advance(3000);
    for (const name of group.sentinelNames()) restart(group, name);
    group.restart('server-1');
    group.advance(30_000);
    return group;
  }

  it('is not promoted before it has replicated, also by restarted sentinels', () => {
    const group = strand();
    expect(group.masterAt('sentinel-1')).toBe('server-2');
    expect(group.published.findLast(({ channel }) => channel === '-failover-refused')?.payload).toContain(
      'it has not replicated since it was replaced as master (SENTINEL FAILOVER mymaster ACCEPT-LOSS overrides that)',
    );
    group.restart('server-2');
    group.advance(15_000);
    expect(sizesOf(group, 'server-1', 'server-2')).toEqual([KEYS + 10, KEYS + 10]);
  });

  it('is promoted by ACCEPT-LOSS', () => {
    const group = strand();
    expect(String(group.call('sentinel-1', 'SENTINEL', 'FAILOVER', MASTER_NAME))).toContain('NOGOODSLAVE');
    expect(group.call('sentinel-1', 'SENTINEL', 'FAILOVER', MASTER_NAME, 'ACCEPT-LOSS')).toMatch(/^OK/);
    expect(group.masterAt('sentinel-1')).toBe('server-1');
  });

  it('takes over if its successor returns empty', () => {
    const group = startGroup(2);
    write(group, 'server-1', 'key');
    const heal = group.virtualWorld.network.partition('server-1');
    group.untilPublished('+switch-master');
    group.advance(1000);
    group.kill('server-2');
    group.advance(3000);
    heal();
    group.advance(20_000);
    group.restart('server-2');
    group.advance(20_000);
    // Without a delay before the snapshot, that order would erase it.
    const corrections = group.published.filter(({ channel }) => channel === '+convert-to-slave');
    expect(
      corrections.filter(({ payload }) => payload.startsWith(`slave ${group.address('server-1')}:`)),
    ).toEqual([]);
    expect(sizesOf(group, 'server-1', 'server-2')).toEqual([KEYS, KEYS]);
  });

  it('does not take over if its restarted successor has got more keys than it has', () => {
    const group = startGroup(2, {}, AOF);
    write(group, 'server-1', 'old', 5);
    replace(group, 'server-1');
    group.member('server-2').replaceMachine();
    group.member('server-2').appendConfiguration(['replicaof no one']);
    group.restart('server-2');
    group.advance(1000);
    write(group, 'server-2', 'new');
    group.advance(11_000);
    group.kill('server-2');
    group.restart('server-1');
    group.advance(20_000);
    expect(group.masterAt('sentinel-1')).toBe('server-2');
  });

  it('keeps the only copy if its successor has lost the data and has been written to for long', () => {
    const group = startGroup(2);
    write(group, 'server-1', 'key');
    const heal = group.virtualWorld.network.partition('server-1');
    group.untilPublished('+switch-master');
    group.advance(1000);
    restart(group, 'server-2');
    group.advance(1000);
    write(group, 'server-2', 'later', 5);
    group.advance(80_000);
    heal();
    group.advance(60_000);
    expect(sizesOf(group, 'server-1', 'server-2')).toEqual([KEYS, 5]);
    expect(entryOf(group, 'server-1')).toMatchObject({ history: 'ahead' });
    expect(group.linesOf('sentinel-1').join('\n')).toContain(
      `REPLICAOF ${group.address('server-2')} ${SERVER_PORT}`,
    );
    expect(group.call('sentinel-1', 'SENTINEL', 'FAILOVER', MASTER_NAME, 'ACCEPT-LOSS')).toMatch(/^OK/);
    group.advance(15_000);
    expect(sizesOf(group, 'server-1', 'server-2')).toEqual([KEYS, KEYS]);
  });
});

describe('the last replica', () => {
  /** The replica stops with a snapshot of the first keys, and returns after the master's death. */
  function returnAfter(awayMs: number, meanwhile: (group: SentinelWorld) => void, keys = 10): SentinelWorld {
    const group = startGroup(2);
    if (keys > 0) write(group, 'server-1', 'old', keys);
    group.advance(2000);
    group.call('server-2', 'SAVE');
    group.kill('server-2');
    group.advance(100);
    meanwhile(group);
    group.advance(awayMs);
    group.kill('server-1');
    group.restart('server-2');
    group.advance(30_000);
    return group;
  }
  const loseDisk = (group: SentinelWorld): void => {
    group.member('server-2').replaceMachine();
    group.member('server-2').appendConfiguration([`replicaof ${group.address('server-1')} ${SERVER_PORT}`]);
  };
  const overwrite = (group: SentinelWorld): void => {
    for (let i = 0; i < 3; i++) {
      group.call('server-1', 'INCR', 'old:0');
      group.advance(10_000);
    }
  };

  it.each([
    ['has lost its data', 0, loseDisk],
    [
      'lacks new keys, and was away for long',
      20_000,
      (group: SentinelWorld) => write(group, 'server-1', 'new'),
    ],
    ['lacks new values, and was away for long', 0, overwrite],
  ])('is not promoted if it %s', (_, awayMs, meanwhile) => {
    const group = returnAfter(awayMs, meanwhile);
    expect(group.masterAt('sentinel-1')).toBe('server-1');
    expect(entryOf(group, 'server-2')).toMatchObject({ history: 'stale' });
  });

  it.each([
    ['lacks only heartbeats', 60_000, () => undefined, 10],
    [
      'was away for no longer than Redis allows',
      3000,
      (group: SentinelWorld) => write(group, 'server-1', 'new'),
      10,
    ],
    ['is empty in a group without keys', 60_000, loseDisk, 0],
  ])('is promoted if it %s', (_, awayMs, meanwhile, keys) => {
    expect(returnAfter(awayMs, meanwhile, keys).masterAt('sentinel-1')).toBe('server-2');
  });

  it('is promoted after a cold start without the master', () => {
    const group = startGroup(2, {}, AOF);
    write(group, 'server-1', 'key');
    group.advance(12_000);
    const names = ['server-2', ...group.sentinelNames()];
    for (const name of ['server-1', ...names]) group.kill(name);
    for (const name of names) group.restart(name);
    group.advance(10_000);
    expect(group.masterAt('sentinel-1')).toBe('server-2');
  });
});

describe('a server of another group at a reused address', () => {
  function reuse(hasReplica: boolean): SentinelWorld {
    const group = startGroup(2);
    write(group, 'server-1', 'ours');
    reuseAddress(group, 'server-2');
    group.advance(100);
    write(group, 'server-2', 'theirs', 50);
    if (!hasReplica) {
      // Only keys that it has loaded tell it from a replica that has restarted without its role.
      group.call('server-2', 'SAVE');
      restart(group, 'server-2');
    }
    if (hasReplica) group.startServer('their-replica', 'server-2', STOCK);
    group.advance(60_000);
    return group;
  }

  it.each([
    [true, 'foreign'],
    [false, 'unknown'],
  ])('is neither demoted nor promoted (with a replica: %s)', (hasReplica, history) => {
    const group = reuse(hasReplica);
    expect(entryOf(group, 'server-2')).toMatchObject({ history, flags: 's_down,slave' });
    group.kill('server-1');
    group.advance(30_000);
    expect(String(group.call('sentinel-1', 'SENTINEL', 'FAILOVER', MASTER_NAME, 'ACCEPT-LOSS'))).toContain(
      'NOGOODSLAVE',
    );
    expect([group.role('server-2'), group.call('server-2', 'DBSIZE')]).toEqual(['master', 50]);
  });

  it("joins the group after an operator's REPLICAOF", () => {
    const group = reuse(false);
    group.call('server-2', 'REPLICAOF', group.address('server-1'), SERVER_PORT);
    group.advance(15_000);
    expect(entryOf(group, 'server-2')).toMatchObject({ flags: 'slave' });
    expect(replace(group, 'server-1')).toBe('server-2');
  });

  it('does not merge the sentinels of two groups with the same name', () => {
    const group = reuse(true);
    group.startSentinel('their-sentinel', { master: 'server-2', quorum: 1 });
    group.advance(30_000);
    expect(group.maps('their-sentinel', 'SENTINELS', MASTER_NAME)).toEqual([]);
    expect(group.maps('sentinel-1', 'SENTINELS', MASTER_NAME)).toHaveLength(2);
  });

  it('is demoted if it has started empty, although a client has written to it', () => {
    const group = startGroup(2);
    write(group, 'server-1', 'ours');
    reuseAddress(group, 'server-2');
    write(group, 'server-2', 'stray', 1);
    group.advance(30_000);
    expect([group.role('server-2'), group.call('server-2', 'DBSIZE')]).toEqual(['slave', KEYS]);
  });

  it('is demoted as in Redis if the sentinels may not sample its keys', () => {
    const group = reuse(false);
    group.call('server-2', 'ACL', 'SETUSER', 'default', '-scan');
    group.call('server-2', 'CONFIG', 'REWRITE');
    restart(group, 'server-2');
    group.advance(30_000);
    expect(group.role('server-2')).toBe('slave');
  });

  it("is replaced, and keeps its replicas, if it has the master's address", () => {
    const group = startGroup(2, SLOW);
    write(group, 'server-1', 'ours');
    const address = group.address('server-1');
    group.virtualWorld.network.partition(['server-2'], ['their-master']);
    group.advance(2000);
    const sentinels = group.sentinelNames();
    for (const name of sentinels) group.kill(name);
    group.losePower('server-1');
    group.virtualWorld.changeAddress('server-1');
    group.virtualWorld.host('their-master').switchOff();
    group.virtualWorld.changeAddress('their-master', address);
    group.startServer('their-master', null, STOCK);
    group.startServer('their-replica', 'their-master', STOCK);
    group.advance(1000);
    write(group, 'their-master', 'theirs', 50);
    for (const name of sentinels) group.restart(name);
    group.advance(30_000);
    expect([group.masterAt('sentinel-1'), group.role('their-master')]).toEqual(['server-2', 'master']);
    expect(entryOf(group, 'their-replica')).toBeUndefined();
  });

  it("is replaced and left alone if it is a replica at the master's address", () => {
    const group = startGroup(2, SLOW);
    write(group, 'server-1', 'ours');
    group.startServer('their-server', null, STOCK);
    reuseAddress(group, 'server-1', [`replicaof ${group.address('their-server')} ${SERVER_PORT}`]);
    group.advance(60_000);
    expect([group.masterAt('sentinel-1'), group.call('server-2', 'DBSIZE')]).toEqual(['server-2', KEYS]);
    expect(entryOf(group, 'server-1')).toMatchObject({ history: 'foreign' });
  });

  it('is left alone if it is a replica', () => {
    const group = startGroup(3);
    group.startServer('their-master', null, STOCK);
    write(group, 'their-master', 'theirs', 50);
    reuseAddress(group, 'server-3', [`replicaof ${group.address('their-master')} ${SERVER_PORT}`]);
    group.advance(30_000);
    expect(replace(group, 'server-1')).toBe('server-2');
    expect(group.has('+failover-end')).toBe(true);
    expect(group.call('server-3', 'INFO')).toContain(`master_host:${group.address('their-master')}`);
  });
});

it('a master that has switched over unseen is not reinstated without its data', () => {
  const group = startGroup(2);
  write(group, 'server-1', 'key');
  group.advance(12_000);
  for (const name of group.sentinelNames()) group.kill(name);
  group.kill('server-2');
  reuseAddress(group, 'server-1', [`replicaof ${group.address('server-2')} ${SERVER_PORT}`]);
  for (let i = 1; i <= 3; i++) group.restart(`sentinel-${i}`);
  group.advance(60_000);
  expect(group.role('server-1')).toBe('slave');
});

it('a group with two master names fails over under both', () => {
  const group = startGroup(2);
  write(group, 'server-1', 'key');
  for (const name of group.sentinelNames()) {
    group.call(name, 'SENTINEL', 'MONITOR', 'other', group.address('server-1'), SERVER_PORT, 2);
    group.call(name, 'SENTINEL', 'SET', 'other', 'down-after-milliseconds', 6000);
  }
  group.advance(5000);
  group.kill('server-1');
  group.advance(20_000);
  expect(group.call('sentinel-1', 'SENTINEL', 'GET-MASTER-ADDR-BY-NAME', 'other')).toContain(
    group.address('server-2'),
  );
});

it.each([
  ['RESET', () => [['RESET', '*']]],
  [
    'REMOVE and MONITOR',
    (host: string) => [
      ['REMOVE', MASTER_NAME],
      ['MONITOR', MASTER_NAME, host, SERVER_PORT, 2],
    ],
  ],
])('the history outlasts %s', (_, commandsFor) => {
  const group = startGroup(2);
  const formerId = group.service('server-1').replication.history.identity.replid;
  const master = replace(group, 'server-1');
  for (const command of commandsFor(group.address(master))) group.call('sentinel-1', 'SENTINEL', ...command);
  group.advance(5000);
  expect(group.file('sentinel-1')).toMatch(new RegExp(`vedette-history .*${formerId}.*"past":"replaced"`));
});

it('a master is not told to follow itself under another address', () => {
  const group = startGroup(2);
  const sentinel = group.sentinel('sentinel-1');
  const master = sentinel.masters.get(MASTER_NAME)!;
  group.virtualWorld.network.names.set('gateway', group.address('server-1'));
  // The name hides the address from the sentinel, as a gateway does.
  sentinel.addReplica(master, { host: 'gateway', ip: 'gateway', port: SERVER_PORT }, true);
  group.advance(30_000);
  expect(group.role('server-1')).toBe('master');
  expect(group.linesOf('sentinel-1').join('\n')).toContain('it is the master itself under another address');
});

describe('SENTINEL FAILOVER', () => {
  const DOCUMENTED =
    '-@all +multi +slaveof +ping +exec +subscribe +config|rewrite +role +publish +info +client|setname +client|kill +script|kill';
  const USERS = {
    'all permissions': '+@all',
    "the permissions of Redis's documentation": DOCUMENTED,
  };
  const startWith = (rules: string): SentinelWorld =>
    startGroup(
      3,
      {
        ...SLOW,
        lines: [`sentinel auth-user ${MASTER_NAME} watcher`, `sentinel auth-pass ${MASTER_NAME} word`],
      },
      [`user watcher on >word allchannels ${rules}`],
    );
  const failover = (group: SentinelWorld, ...args: string[]) =>
    group.call('sentinel-1', 'SENTINEL', 'FAILOVER', MASTER_NAME, ...args);

  describe.each(Object.entries(USERS))('with %s', (_, rules) => {
    it.each([[[]], [['COORDINATED']]])('keeps the writes that the replicas receive late %j', (args) => {
      const group = startWith(rules);
      const heal = group.virtualWorld.network.partition(['server-1'], ['server-2', 'server-3']);
      write(group, 'server-1', 'key');
      group.processOf('sentinel-1').timers.after(300, heal);
      expect(failover(group, ...args)).toBe('OK');
      expect(group.call(group.masterAt('sentinel-1'), 'DBSIZE')).toBe(KEYS);
      group.advance(100);
      expect(group.role('server-1')).toBe('slave');
      group.advance(3000);
      expect(sizesOf(group, ...SERVERS)).toEqual(Array(3).fill(KEYS));
    });

    it('replies with an error and leaves the master writable if no replica catches up', () => {
      const group = startWith(rules);
      group.virtualWorld.network.partition(['server-1'], ['server-2', 'server-3']);
      write(group, 'server-1', 'key');
      expect(String(failover(group))).toMatch(/has (not caught up|given up FAILOVER).*ACCEPT-LOSS/);
      group.advance(100);
      expect(group.call('server-1', 'SET', 'key', 1)).toBe('OK');
      expect(group.masterAt('sentinel-1')).toBe('server-1');
    });
  });

  it('is completed by the others if its sentinel dies while the master is fenced', () => {
    const group = startWith(DOCUMENTED);
    write(group, 'server-1', 'key');
    group.send('sentinel-1', ['SENTINEL', 'FAILOVER', MASTER_NAME], () => undefined);
    group.until(() => group.service('server-1').replication.asReplica !== null);
    group.kill('sentinel-1');
    group.advance(22_000);
    const master = group.masterAt('sentinel-2');
    expect([group.role(master), group.call(master, 'DBSIZE')]).toEqual(['master', KEYS]);
  });

  it('needs no other sentinel', () => {
    const group = startGroup(2, SLOW);
    group.kill('sentinel-2');
    group.kill('sentinel-3');
    expect(failover(group)).toBe('OK');
    expect(group.role('server-2')).toBe('master');
  });
});
