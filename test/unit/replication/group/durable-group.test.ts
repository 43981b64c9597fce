import { describe, expect, it } from 'vitest';
import { termAfter } from '../../../../src/failover/durable/term.js';
import { Group } from '../../../support/simulated-group.js';

describe('A durable group', () => {
  it('consists of the master and the replicas that have synchronized', () => {
    const group = new Group(['a', 'b', 'c']);
    expect(group.info('a')).toMatchObject({
      durable_state: 'leading',
      durable_members: '3',
      durable_answers_needed: '2',
      durable_members_connected: '2',
    });
    expect(group.info('c')).toMatchObject({ durable_state: 'following', durable_is_member: '1' });
  });

  it('needs one record for a failover, because the other replica finds it in the backlog', () => {
    const group = new Group(['a', 'b', 'c']);
    group.advance(100);
    group.kill('a');
    expect(group.call('b', 'REPLICAOF', 'NO', 'ONE')).toBe('OK');
    group.point('c', 'b');
    expect(group.call('b', 'SET', 'key', 'value')).toBe('OK');
    expect(group.service('c').replication.group.record).toMatchObject({ term: { number: 2 }, version: 1 });
  });

  it('gets a replica as master when enough members have answered that replica', () => {
    const group = new Group(['a', 'b', 'c']);
    group.call('a', 'SET', 'key', 'value');
    group.kill('a');
    expect(group.call('b', 'REPLICAOF', 'NO', 'ONE')).toBe('OK');
    group.point('c', 'b');
    group.untilUp('c');
    expect(group.info('b')).toMatchObject({ role: 'master', durable_state: 'leading' });
    expect(group.call('b', 'GET', 'key')).toBe('value');
  });

  it('keeps the expire times of fields over a failover, and the new master deletes the fields', () => {
    const group = new Group(['a', 'b', 'c']);
    group.call('a', 'HSETEX', 'hash', 'PX', 3000, 'FIELDS', 1, 'short', 1);
    group.call('a', 'HSETEX', 'hash', 'EX', 1000, 'FIELDS', 1, 'long', 2);
    const times = group.call('a', 'HPEXPIRETIME', 'hash', 'FIELDS', 2, 'short', 'long');
    group.kill('a');
    expect(group.call('b', 'REPLICAOF', 'NO', 'ONE')).toBe('OK');
    group.point('c', 'b');
    group.untilWrites('b');
    expect(group.call('b', 'HPEXPIRETIME', 'hash', 'FIELDS', 2, 'short', 'long')).toEqual(times);
    group.advance(4000);
    expect([group.call('b', 'HLEN', 'hash'), group.call('c', 'HLEN', 'hash')]).toEqual([1, 1]);
    expect(group.call('b', 'HGETALL', 'hash')).toEqual(['long', '2']);
  });

  it('gets no new master while an acknowledged write could be on the members that do not answer', () => {
    const group = new Group(['a', 'b', 'c']);
    group.kill('a');
    group.kill('c');
    const reply = group.call('b', 'REPLICAOF', 'NO', 'ONE');
    expect(String(reply)).toContain('NOTSAFE');
    expect(String(reply)).toContain('1 member has answered, and 2 are needed');
    expect(group.info('b')).toMatchObject({ role: 'slave' });
    expect(group.info('b').durable_refusal).toContain('2 are needed');
    expect(group.info('b').durable_refusal).toContain(
      `no vote came from ${group.address('a')}:6379 or ${group.address('c')}:6379`,
    );
  });

  it('gets no master that lacks data which another member has', () => {
    const group = new Group(['a', 'b', 'c']);
    group.virtualWorld.network.partition(['a'], ['b']);
    group.call('a', 'SET', 'key', 'value');
    group.advance(10);
    group.kill('a');
    expect(String(group.call('b', 'REPLICAOF', 'NO', 'ONE'))).toContain('has more of the data');
    expect(group.call('c', 'REPLICAOF', 'NO', 'ONE')).toBe('OK');
    group.point('b', 'c');
    expect(group.call('c', 'GET', 'key')).toBe('value');
  });

  it('gets a master without all data if the operator accepts the loss', () => {
    const group = new Group(['a', 'b', 'c']);
    group.kill('a');
    group.kill('c');
    expect(group.call('b', 'FAILOVER', 'ACCEPT-LOSS')).toBe('OK');
    group.untilMembers('b', 1);
    expect(group.info('b')).toMatchObject({ role: 'master', durable_state: 'leading', durable_members: '1' });
  });

  it('goes on when all replicas have restarted without their data while the master has its own', () => {
    const group = new Group(['a', 'b', 'c']);
    expect(group.call('a', 'SET', 'key', 'value')).toBe('OK');
    for (const name of ['b', 'c']) group.kill(name);
    for (const name of ['b', 'c']) group.member(name).start();
    group.untilHolds(() => group.isMember('b') && group.isMember('c'));
    expect(group.call('a', 'APPEND', 'key', 's')).toBe(6);
  });

  it('keeps its data when the master comes back without any', () => {
    const group = new Group(['a', 'b', 'c']);
    group.call('a', 'SET', 'key', 'value');
    group.advance(100);
    group.kill('a');
    group.restart('a');
    group.advance(5000);
    expect(group.info('a').durable_state).not.toBe('leading');
    expect(group.call('b', 'GET', 'key')).toBe('value');
    expect(group.call('b', 'REPLICAOF', 'NO', 'ONE')).toBe('OK');
    // The former master finds the new one by itself.
    group.untilUp('a');
    expect(group.call('a', 'GET', 'key')).toBe('value');
    group.untilMembers('b', 3);
  });

  it('keeps the positions of its logs in spite of aof-resume-replication no', () => {
    const group = new Group(['a', 'b', 'c'], ['appendonly yes', 'aof-resume-replication no']);
    group.call('a', 'SET', 'key', 'value');
    group.advance(3000);
    group.kill('b');
    group.call('a', 'CONFIG', 'RESETSTAT');
    group.restart('b');
    group.untilHolds(() => group.isMember('b'));
    group.advance(3000);
    expect(group.call('a', 'INFO', 'stats')).toMatch(/sync_full:0\s+sync_partial_ok:1/);
  });

  it('is not led by a restarted master that lacks a write and has executed others while it asked', () => {
    const group = new Group(['a', 'b', 'c']);
    group.call('a', 'SAVE');
    group.call('a', 'SET', 'key', 'value');
    group.advance(100);
    group.kill('a');
    const heal = group.virtualWorld.network.partition(['a'], ['b', 'c']);
    group.restart('a');
    const client = group.client('a', []);
    for (let i = 0; i < 100; i++) client.send(['SET', `other:${i}`, 'x'], () => undefined);
    group.untilHolds(
      () => group.service('a').replication.history.offset > group.service('b').replication.history.offset,
    );
    heal();
    group.advance(5000);
    expect(group.info('a').durable_state).toBe('not-leading');
    expect(group.call('b', 'REPLICAOF', 'NO', 'ONE')).toBe('OK');
    expect(group.call('b', 'GET', 'key')).toBe('value');
  });

  it.each(['with its file of the group', 'without that file'])(
    'of which all members must have each write takes a replica back that has lost its data, %s',
    (file) => {
      const group = new Group(['a', 'b']);
      if (file === 'without that file') group.member('b').replaceMachine();
      else group.kill('b');
      group.restart('b');
      group.untilHolds(() => group.isMember('b'));
      expect(group.call('a', 'SET', 'key', 'value')).toBe('OK');
    },
  );

  it('keeps its master when a replica has promised somebody else to ignore it, and connects again and again', () => {
    const group = new Group(['a', 'b', 'c']);
    const replica = group.service('c').replication.group;
    const term = termAfter(replica.memberId, [replica.status().promised]);
    replica.requestVote({ term, leading: null, port: null }, '', () => undefined);
    group.untilHolds(() => group.info('a').durable_term !== '1');
    group.untilUp('c');
    expect(group.info('a').durable_state).toBe('leading');
  });

  it('is not served by an empty server in the place of its master, which lets a replica take over', () => {
    const group = new Group(['a', 'b', 'c']);
    group.call('a', 'SET', 'key', 'value');
    group.member('a').replaceMachine();
    group.restart('a');
    expect(String(group.call('a', 'GET', 'key'))).toContain('NOREPLICAS');
    group.untilHolds(() => group.info('a').durable_state === 'not-leading');
    expect(String(group.call('a', 'PING'))).toContain('NOTLEADING');
    expect(group.call('b', 'REPLICAOF', 'NO', 'ONE')).toBe('OK');
    for (const name of ['a', 'c']) group.point(name, 'b');
    group.untilMembers('b', 3);
    group.advance(100);
    expect(group.call('b', 'GET', 'key')).toBe('value');
  });

  it('takes back two empty servers that have begun a group of their own', () => {
    const group = new Group(['a', 'b', 'c'], ['min-replicas-to-acknowledge 2']);
    for (const name of ['a', 'b']) group.member(name).replaceMachine();
    for (const name of ['a', 'b']) group.restart(name);
    group.untilHolds(() => group.service('a').replication.group.record?.members.length === 2);
    expect(group.call('c', 'REPLICAOF', 'NO', 'ONE')).toBe('OK');
    for (const name of ['a', 'b']) group.point(name, 'c');
    group.untilMembers('c', 3);
  });

  it('goes on under its master when a promotion was refused', () => {
    const group = new Group(['a', 'b', 'c']);
    const heal = group.virtualWorld.network.partition(['a'], ['b', 'c']);
    group.advance(200);
    group.kill('c');
    expect(String(group.call('b', 'REPLICAOF', 'NO', 'ONE'))).toContain('NOTSAFE');
    group.restart('c');
    heal();
    group.untilUp('b');
    group.untilUp('c');
    group.untilMembers('a', 3);
  });

  it('hands over by FAILOVER, and the former master follows and counts', () => {
    const group = new Group(['a', 'b', 'c']);
    group.call('a', 'SET', 'key', 'value');
    expect(group.call('a', 'FAILOVER', 'TO', group.address('b'), 6379)).toBe('OK');
    group.untilUp('a');
    expect(group.info('b')).toMatchObject({ role: 'master', durable_state: 'leading' });
    group.kill('c');
    expect(group.call('b', 'SET', 'key', 'other')).toBe('OK');
  });

  it("hands over to a replica's own address when a sidecar hides it", () => {
    const names = ['a', 'b', 'c'];
    const group = new Group(names);
    const { network } = group.virtualWorld;
    network.sharedAddresses.add({ names, port: 6379, peerAddress: '127.0.0.1', ownAddress: '127.0.0.1' });
    network.cut(names, names);
    const { replicas, group: own } = group.service('a').replication;
    group.untilHolds(() => own.record?.members.every(({ host }) => host === '127.0.0.1') === true);
    group.untilSafe('a');
    expect(replicas.list.map(({ address }) => address)).toEqual(['127.0.0.1', '127.0.0.1']);
    expect(group.call('a', 'FAILOVER')).toBe('OK');
    group.untilUp('a');
    expect([group.address('b'), group.address('c')]).toContain(group.info('a').master_host);
  });

  it('goes on under its master when the target of FAILOVER dies in the middle', () => {
    const group = new Group(['a', 'b', 'c']);
    group.send('a', ['FAILOVER', 'TO', group.address('b'), 6379], () => undefined);
    group.until(() => group.service('a').replication.failover.isSwitchingOver);
    group.kill('b');
    group.untilHolds(() => group.info('a').durable_state === 'leading', 6000);
    group.untilWrites('a');
  });

  it('gives no old data to clients of the former master', () => {
    const group = new Group(['a', 'b', 'c']);
    const replies: unknown[] = [];
    const client = group.client('a', replies);
    client.send(['SET', 'key', 'value'], (reply) => replies.push(reply));
    group.untilHolds(() => replies.length === 1);
    group.call('a', 'FAILOVER', 'TO', group.address('b'), 6379);
    group.untilUp('a');
    expect(replies).toEqual(['OK', 'closed']);
  });

  it('gives no data to clients that found the master by its role and first read after a failover', () => {
    const group = new Group(['a', 'b', 'c']);
    group.call('a', 'SET', 'key', 'value');
    const replies: unknown[] = [];
    const client = group.client('a', replies);
    const ask = (...args: string[]): void => client.send(args, (reply) => replies.push(reply));
    ask('ROLE');
    group.untilHolds(() => replies.length === 1);
    group.call('a', 'FAILOVER', 'TO', group.address('b'), 6379);
    group.untilUp('a');
    ask('PING');
    ask('GET', 'key');
    group.untilHolds(() => replies.length === 4);
    expect(replies).toEqual([
      ['master', expect.any(Number), expect.any(Array)],
      'PONG',
      expect.objectContaining({ code: 'NOTLEADING' }),
      'closed',
    ]);
    expect(group.call('a', 'GET', 'key')).toBe('value');
  });

  it('gets another master before the master shuts down', () => {
    const group = new Group(['a', 'b', 'c']);
    group.call('a', 'SET', 'key', 'value');
    group.send('a', ['SHUTDOWN'], () => undefined);
    group.untilHolds(() => !group.member('a').isRunning);
    const leading = ['b', 'c'].filter((name) => group.info(name).durable_state === 'leading');
    expect(leading).toHaveLength(1);
    group.point(leading[0] === 'b' ? 'c' : 'b', leading[0]);
    expect(group.call(leading[0], 'GET', 'key')).toBe('value');
  });

  it.each([
    { afterMs: 10, aborted: ['SHUTDOWN'] },
    { afterMs: 1050, aborted: ['SHUTDOWN', 'FAILOVER'] },
  ])('hands over at a shutdown although one was aborted after $afterMs ms', ({ afterMs, aborted }) => {
    const group = new Group(['a', 'b', 'c']);
    for (const name of ['b', 'c']) group.pause(name);
    group.send('a', ['SHUTDOWN'], () => undefined);
    group.advance(afterMs);
    for (const command of aborted) expect(group.call('a', command, 'ABORT')).toBe('OK');
    for (const name of ['b', 'c']) group.resume(name);
    group.advance(100);
    group.send('a', ['SHUTDOWN'], () => undefined);
    group.untilHolds(() => !group.member('a').isRunning);
    expect(['b', 'c'].map((name) => group.info(name).durable_state)).toContain('leading');
  });

  it('gets no bytes in its stream from a replica whose shutdown waits', () => {
    const group = new Group(['a', 'b']);
    const { server, replication } = group.service('b');
    const { offset } = replication.history;
    server.shutdown.addParticipant({ isReady: () => false });
    server.shutdown.begin({ save: 'nosave', now: false, force: false }, () => undefined);
    expect(replication.history.offset).toBe(offset);
  });

  it('deletes at its replicas the expired keys that DEBUG RELOAD drops at the master', () => {
    const group = new Group(['a', 'b'], ['enable-debug-command yes']);
    expect(group.call('a', 'DEBUG', 'SET-ACTIVE-EXPIRE', 0)).toBe('OK');
    expect(group.call('a', 'SET', 'key', 'value', 'PX', 50)).toBe('OK');
    group.advance(100);
    expect(group.call('b', 'DBSIZE')).toBe(1);
    expect(group.call('a', 'DEBUG', 'RELOAD')).toBe('OK');
    group.advance(100);
    expect(group.call('b', 'DBSIZE')).toBe(0);
  });

  it('keeps the roles of a hand-over when its servers restart', () => {
    const group = new Group(['a', 'b'], ['appendonly yes', 'appendfsync always']);
    expect(group.call('a', 'FAILOVER')).toBe('OK');
    group.untilWrites('b');
    for (const name of ['a', 'b']) group.kill(name);
    for (const name of ['a', 'b']) group.restart(name);
    group.untilWrites('b');
  });

  it('has members that find the master behind another replica', () => {
    const group = new Group(['a', 'b', 'c']);
    group.point('c', 'b');
    group.untilHolds(() => group.service('c').replication.asReplica?.link.host === group.address('a'));
    group.untilUp('c');
    group.untilMembers('a', 3);
  });

  it('tells of replicas that are not in durable mode', () => {
    const group = new Group(['a', 'b']);
    group.startServer('plain', 'a');
    group.untilUp('plain');
    expect(group.info('a')).toMatchObject({ durable_replicas_without_mode: '1', durable_members: '2' });
  });

  it('ends when durable mode is switched off on the master', () => {
    const group = new Group(['a', 'b']);
    group.call('a', 'CONFIG', 'SET', 'min-replicas-to-acknowledge', 0);
    group.call('a', 'SET', 'key', 'value');
    group.untilHolds(() => group.service('b').replication.group.record === null);
    expect(group.info('a')).not.toHaveProperty('durable_state');
    group.kill('a');
    expect(group.call('b', 'REPLICAOF', 'NO', 'ONE')).toBe('OK');
  });
});

describe('a hand-over to a replica that hangs before it has all writes', () => {
  it.each([[[]], [['TIMEOUT', '600000']]])(
    'is given up after five seconds, with the options %j',
    (options) => {
      const group = new Group(['a', 'b', 'c']);
      group.pause('b');
      group.call('a', 'SET', 'key', 'first');
      expect(group.call('a', 'FAILOVER', 'TO', group.address('b'), '6379', ...options)).toBe('OK');
      group.advance(4000);
      expect(group.info('a').master_failover_state).toBe('waiting-for-sync');
      group.advance(3000);
      expect(group.info('a').master_failover_state).toBe('no-failover');
      expect(group.call('a', 'SET', 'key', 'second')).toBe('OK');
    },
  );
});
