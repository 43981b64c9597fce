import { describe, expect, it } from 'vitest';
import { CommandLink } from '../../../../src/client/command-link.js';
import type { Reply } from '../../../../src/client/reply.js';
import { MASTER_NAME, SERVER_PORT, SentinelWorld } from '../../../support/sentinel-world.js';

const SERVERS = ['server-1', 'server-2', 'server-3'];
const SENTINELS = ['sentinel-1', 'sentinel-2', 'sentinel-3'];
const MODES = { plain: [], durable: ['min-replicas-to-acknowledge 1'] } as const;

function startGroup(
  lines: readonly string[],
  own: Record<string, string[]> = {},
  sentinels = SENTINELS,
): SentinelWorld {
  const group = new SentinelWorld();
  for (const name of SERVERS) {
    const all = ['shutdown-on-sigterm failover', ...lines, ...(own[name] ?? [])];
    group.startServer(name, name === 'server-1' ? null : 'server-1', all);
  }
  for (const name of sentinels) group.startSentinel(name, { downAfterMs: 30_000 });
  group.untilReady(2, sentinels.length - 1);
  group.advance(3000);
  return group;
}

/** Increments a counter at a server until the connection closes, and collects the replies. */
function keepWriting(group: SentinelWorld, name: string): Reply[] {
  const replies: Reply[] = [];
  const link = new CommandLink(
    group.virtualWorld.createProcess(`writer-${group.nowMs}`).network,
    { host: group.address(name), port: SERVER_PORT },
    {},
    { onConnect: () => undefined, onClose: () => undefined },
  );
  const write = (): void =>
    link.send(['INCR', 'counter'], (reply) => {
      replies.push(reply);
      if (typeof reply === 'number') write();
    });
  write();
  group.advance(20);
  return replies;
}

/** Returns the time until the process has ended. */
function terminate(group: SentinelWorld, name: string): number {
  group.processOf(name).signal('SIGTERM');
  return group.until(() => !group.member(name).isRunning);
}

function announcedBy(group: SentinelWorld, sentinel: string): string {
  return group.nameOf(group.sentinel(sentinel).masters.get(MASTER_NAME)!.currentAddress.host);
}

describe.each(Object.entries(MODES))('a %s master that shuts down with FAILOVER', (_mode, lines) => {
  it('hands over with all writes, and the sentinels announce the successor within milliseconds, time after time', () => {
    const group = startGroup(lines);
    let master = 'server-1';
    for (let round = 0; round < 4; round++) {
      const replies = keepWriting(group, master);
      const former = master;
      group.processOf(former).signal('SIGTERM');
      expect(group.until(() => SENTINELS.every((name) => announcedBy(group, name) !== former))).toBeLessThan(
        50,
      );
      expect(group.until(() => !group.member(former).isRunning)).toBeLessThan(30);
      master = announcedBy(group, 'sentinel-1');
      group.advance(50);
      expect(String(replies.at(-1))).toMatch(/READONLY|NOTLEADING/);
      expect(group.call(master, 'INCR', 'counter')).toBe(Number(replies.at(-2)) + 1);
      group.restart(former);
      group.advance(2500);
      expect(SERVERS.filter((name) => group.role(name) === 'master')).toEqual([master]);
    }
  });

  it('prefers the better priority, and never chooses priority 0', () => {
    for (const [priority, expected] of [
      [1, 'server-3'],
      [0, 'server-2'],
    ] as const) {
      const group = startGroup(lines, { 'server-3': [`replica-priority ${priority}`] });
      terminate(group, 'server-1');
      expect(group.masterAt('sentinel-2')).toBe(expected);
    }
  });

  it('learns the priorities with a user that may do nothing but replicate', () => {
    const user = ['user copier on >secret +ping +replconf +psync', 'masteruser copier', 'masterauth secret'];
    const group = startGroup([...lines, ...user], {
      'server-2': ['replica-priority 0'],
      'server-3': ['replica-priority 0'],
    });
    expect(terminate(group, 'server-1')).toBeLessThan(100);
    expect(group.linesOf('server-1').join()).toContain('has priority 0');
    expect([group.role('server-2'), group.role('server-3')]).toEqual(['slave', 'slave']);
  });

  it('completes a FAILOVER in which it has become a replica already', () => {
    const group = startGroup(lines, {}, []);
    group.send('server-1', ['FAILOVER', 'TO', group.address('server-2'), `${SERVER_PORT}`], () => undefined);
    group.until(() => group.service('server-1').replication.failover.isSwitchingOver);
    expect(terminate(group, 'server-1')).toBeLessThan(100);
    expect(group.role('server-2')).toBe('master');
  });

  it('passes over a frozen replica', () => {
    const group = startGroup(lines, { 'server-2': ['replica-priority 1'] });
    group.pause('server-2');
    keepWriting(group, 'server-1');
    expect(terminate(group, 'server-1')).toBeLessThan(200);
    expect(group.masterAt('sentinel-1')).toBe('server-3');
  });

  it('tries the next replica if the first one dies in the hand-over', () => {
    const group = startGroup(lines, { 'server-2': ['replica-priority 1'] });
    group.processOf('server-1').signal('SIGTERM');
    group.until(() => group.service('server-1').replication.failover.isSwitchingOver);
    group.kill('server-2');
    expect(group.until(() => !group.member('server-1').isRunning)).toBeLessThan(2500);
    expect(group.role('server-3')).toBe('master');
  });

  it('ends within shutdown-timeout when all replicas are frozen', () => {
    const group = startGroup(lines);
    for (const name of SERVERS.slice(1)) group.pause(name);
    keepWriting(group, 'server-1');
    expect(terminate(group, 'server-1')).toBeLessThan(10_100);
  });

  it.each([0, 2, 5, 10])('ends soon when all members stop, the others %s ms later', (ms) => {
    const group = startGroup([...lines, 'appendonly yes', 'appendfsync always']);
    const replies = keepWriting(group, 'server-1');
    group.processOf('server-1').signal('SIGTERM');
    group.advance(ms);
    for (const name of group.runningNames) if (name !== 'server-1') group.processOf(name).signal('SIGTERM');
    expect(group.until(() => group.runningNames.length === 0)).toBeLessThan(1200);
    for (const name of [...SERVERS, ...SENTINELS]) group.restart(name);
    group.advance(12_000);
    const acknowledged = replies.filter((reply) => typeof reply === 'number').length;
    expect(group.call(group.masterAt('sentinel-1'), 'INCR', 'counter')).toBeGreaterThan(acknowledged);
  });

  it('gives the client of SHUTDOWN FAILOVER no error', () => {
    const group = startGroup(lines);
    expect(group.call('server-1', 'SHUTDOWN', 'FAILOVER')).toMatch(/^closed/);
    group.advance(50);
    expect(group.masterAt('sentinel-3')).not.toBe('server-1');
  });

  it('stays the master if the shutdown is aborted before a replica has taken over', () => {
    const group = startGroup(lines);
    for (const name of SERVERS.slice(1)) group.pause(name);
    group.processOf('server-1').signal('SIGTERM');
    group.advance(150);
    expect(group.call('server-1', 'SHUTDOWN', 'ABORT')).toBe('OK');
    for (const name of SERVERS.slice(1)) group.resume(name);
    group.advance(2000);
    expect(group.call('server-1', 'SET', 'k', 'v')).toBe('OK');
  });
});

describe('a durable master that shuts down', () => {
  it('takes writes while it waits for the answer of a frozen replica', () => {
    const group = startGroup(MODES.durable);
    const replies = keepWriting(group, 'server-1');
    group.pause('server-3');
    group.processOf('server-1').signal('SIGTERM');
    group.advance(50);
    const count = replies.length;
    group.advance(40);
    expect(replies.length).toBeGreaterThan(count);
    group.resume('server-3');
    group.until(() => !group.member('server-1').isRunning);
    group.advance(200);
    const master = announcedBy(group, 'sentinel-1');
    expect(group.call(master, 'INCR', 'counter')).toBe(Number(replies.findLast(Number.isInteger)) + 1);
  });

  it('tells its successor to a proxy that loads scripts, while its clients wait for the sentinels', () => {
    const group = startGroup(MODES.durable);
    for (const name of SENTINELS) group.pause(name);
    group.processOf('server-1').signal('SIGTERM');
    group.until(() => group.service('server-1').replication.asReplica?.link.isUp === true);
    expect(group.call('server-1', 'SCRIPT', 'LOAD', 'return 1')).toMatch(/^[0-9a-f]{40}$/);
    expect(group.role('server-1')).toBe('slave');
  });
});

describe('the successor of a durable master', () => {
  it.each([['FAILOVER'], ['SHUTDOWN', 'FAILOVER']])(
    'acknowledges writes before a sentinel has acted: %s',
    (...command) => {
      const group = startGroup(MODES.durable, { 'server-3': ['replica-priority 0'] });
      for (const name of [...SENTINELS, 'server-3']) group.pause(name);
      group.send('server-1', command, () => undefined);
      group.until(() => group.role('server-2') === 'master');
      expect(keepWriting(group, 'server-2').slice(0, 3)).toEqual([1, 2, 3]);
      expect(group.call('server-2', 'INFO', 'stats')).toContain('sync_partial_ok:1\r');
    },
  );
});

describe('a plain master', () => {
  it('does not hand over without the option', () => {
    const group = startGroup(['shutdown-on-sigterm default']);
    terminate(group, 'server-1');
    expect([group.role('server-2'), group.role('server-3')]).toEqual(['slave', 'slave']);
  });

  it('saves both roles without sentinels, and stays until a lagging replica has the last writes', () => {
    const group = startGroup([], {}, []);
    group.pause('server-3');
    group.call('server-1', 'SET', 'k', 'v');
    group.processOf('server-1').signal('SIGTERM');
    group.advance(2000);
    expect(group.role('server-2')).toBe('master');
    expect(group.member('server-1').isRunning).toBe(true);
    group.resume('server-3');
    expect(group.until(() => !group.member('server-1').isRunning)).toBeLessThan(1500);
    expect(group.call('server-3', 'GET', 'k')).toBe('v');
    expect(group.member('server-1').fileText('/server-1/redis.conf')).toContain(
      `replicaof ${group.address('server-2')}`,
    );
    expect(group.file('server-2')).not.toContain('replicaof');
  });

  it('has the sentinels follow its command FAILOVER', () => {
    const group = startGroup([]);
    expect(group.call('server-1', 'FAILOVER', 'TO', group.address('server-3'), SERVER_PORT)).toBe('OK');
    expect(
      group.until(() => SENTINELS.every((name) => announcedBy(group, name) === 'server-3')),
    ).toBeLessThan(1050);
  });
});

describe('after a hand-over that the sentinels have missed, while the successor is down', () => {
  /** server-3 stops before the last write. With `isSeen` the file of the first sentinel names the successor. */
  function stopAndRestart(isSeen: boolean): SentinelWorld {
    const group = startGroup(['appendonly yes']);
    terminate(group, 'server-3');
    group.call('server-1', 'SET', 'k', 'last');
    for (const name of SENTINELS) terminate(group, name);
    for (const name of ['server-1', 'server-2']) terminate(group, name);
    if (isSeen) {
      const member = group.member('sentinel-1');
      const adopted = member
        .fileText(member.configPath)!
        .replace(
          `monitor ${MASTER_NAME} ${group.address('server-1')}`,
          `monitor ${MASTER_NAME} ${group.address('server-2')}`,
        )
        .replace(
          `known-replica ${MASTER_NAME} ${group.address('server-2')}`,
          `known-replica ${MASTER_NAME} ${group.address('server-1')}`,
        );
      member.host.disk.put(member.configPath, adopted);
      member.appendConfiguration([`sentinel config-epoch ${MASTER_NAME} 1`, 'sentinel current-epoch 1']);
      group
        .member('sentinel-2')
        .appendConfiguration([`sentinel leader-epoch ${MASTER_NAME} 1`, 'sentinel current-epoch 1']);
    }
    for (const name of ['server-1', 'server-3', 'sentinel-2', 'sentinel-3']) group.restart(name);
    group.advance(60_000);
    return group;
  }

  it.each([false, true])(
    'the former master leads again with its writes (one sentinel had adopted the successor: %s)',
    (isSeen) => {
      const group = stopAndRestart(isSeen);
      expect(group.call('server-1', 'SET', 'later', 'yes')).toBe('OK');
      expect(group.file('server-1')).not.toContain('replicaof');
      for (const name of ['server-2', 'sentinel-1']) group.restart(name);
      group.advance(15_000);
      for (const name of SENTINELS) expect(announcedBy(group, name)).toBe('server-1');
      for (const name of SERVERS) expect(group.call(name, 'MGET', 'k', 'later')).toEqual(['last', 'yes']);
    },
  );

  it('a replica is promoted if the former master refuses the order', () => {
    const group = startGroup(['appendonly yes'], {
      'server-1': ['user default on nopass ~* &* +@all -slaveof'],
    });
    terminate(group, 'server-3');
    group.call('server-1', 'SET', 'k', 'last');
    for (const name of [...SENTINELS, 'server-1', 'server-2']) terminate(group, name);
    for (const name of ['server-1', 'server-3', ...SENTINELS]) group.restart(name);
    group.advance(60_000);
    expect(announcedBy(group, 'sentinel-1')).toBe('server-3');
  });
});

it('a replica whose snapshot has failed passes messages on, and ends only at a write', () => {
  const group = startGroup([], { 'server-2': ['save 3600 1', 'dbfilename ""'] }, []);
  group.call('server-2', 'BGSAVE');
  group.advance(500);
  expect(String(group.call('server-2', 'PING'))).toContain('MISCONF');
  group.call('server-1', 'PUBLISH', 'channel', 'message');
  group.call('server-1', 'SPUBLISH', 'channel', 'message');
  group.call('server-1', 'EVAL', "redis.call('publish', 'a', 'b'); redis.call('publish', 'c', 'd')", 0);
  group.advance(11_000);
  expect(group.member('server-2').isRunning).toBe(true);
  group.call('server-1', 'SET', 'k', 'v');
  group.advance(50);
  expect(group.member('server-2').isRunning).toBe(false);
});

describe.each(Object.entries(MODES))(
  'a %s master that is stopped during SENTINEL FAILOVER',
  (_mode, lines) => {
    it.each([0, 1, 2, 3, 5, 10, 50])('ends soon, and leaves one master (%i ms after the order)', (ms) => {
      const group = startGroup(lines, { 'server-2': ['replica-priority 7'] });
      group.call('server-3', 'CLIENT', 'PAUSE', 1000, 'WRITE');
      group.call('server-1', 'INCR', 'counter');
      expect(group.call('sentinel-1', 'SENTINEL', 'FAILOVER', MASTER_NAME)).toBe('OK');
      group.advance(ms);
      expect(terminate(group, 'server-1')).toBeLessThan(2500);
      group.advance(15_000);
      const masters = SERVERS.slice(1).filter((name) => group.role(name) === 'master');
      expect(masters).toEqual([announcedBy(group, 'sentinel-2')]);
      expect(group.call(masters[0], 'GET', 'counter')).toBe('1');
    });
  },
);

describe('a master whose sentinels tell it nothing', () => {
  it.each([
    ['have a password', ['ACL', 'SETUSER', 'default', '>word']],
    ['refuse all its commands', ['ACL', 'SETUSER', 'default', '-sentinel|master', '-info']],
  ])('hands over if they run Vedette and %s', (_, command) => {
    const group = startGroup([], {}, ['sentinel-1']);
    group.call('sentinel-1', ...command);
    expect(terminate(group, 'server-1')).toBeLessThan(1500);
    expect(
      SERVERS.slice(1)
        .map((name) => group.role(name))
        .sort(),
    ).toEqual(['master', 'slave']);
  });

  it('ends as a master if they would miss a hand-over', () => {
    const group = startGroup([], {}, []);
    const owner = { onConnect: () => undefined, onClose: () => undefined };
    const { network, timers } = group.virtualWorld.createProcess('stock');
    const master = { host: group.address('server-1'), port: SERVER_PORT };
    const [commands, messages] = [0, 1].map(() => new CommandLink(network, master, {}, owner));
    const hello = [
      group.address('stock'),
      26379,
      'a'.repeat(40),
      0,
      MASTER_NAME,
      master.host,
      master.port,
      0,
    ];
    messages.send(['SUBSCRIBE', '__sentinel__:hello'], null);
    commands.send(['CLIENT', 'SETNAME', 'sentinel-aaaaaaaa-cmd'], null);
    commands.send(['PUBLISH', '__sentinel__:hello', hello.join()], null);
    group.advance(20);
    timers.every(300, () => commands.send(['PING'], null));
    expect(terminate(group, 'server-1')).toBeLessThan(1500);
    expect(SERVERS.slice(1).map((name) => group.role(name))).toEqual(['slave', 'slave']);
  });
});
