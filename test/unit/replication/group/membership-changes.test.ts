/** The members of a durable group while servers are replaced, share an address, or cannot write their file. */
import { describe, expect, it } from 'vitest';
import { Group } from '../../../support/simulated-group.js';

const LOGGED = ['appendonly yes', 'appendfsync always'];
/** The master sees every replica with these directives at one address, where nobody listens. */
const BEHIND_PROXY = ['replica-announce-ip 10.99.0.1'];

describe('replicas that the master sees at one address', () => {
  function behindProxy(): Group {
    const group = new Group(['a']);
    for (const name of ['b', 'c']) group.addReplica(name, 'a', BEHIND_PROXY);
    group.untilSafe('a');
    return group;
  }

  it('are two members, and only the one with all writes becomes master', () => {
    const group = behindProxy();
    expect(group.info('a').durable_members).toBe('3');
    group.virtualWorld.network.partition(['a'], ['c']);
    group.virtualWorld.network.cut('a', 'c');
    group.advance(3000);
    expect(group.call('a', 'SET', 'key', 'value')).toBe('OK');
    group.kill('a');
    expect(String(group.call('c', 'REPLICAOF', 'NO', 'ONE'))).toContain('has more of the data');
    expect(group.call('b', 'REPLICAOF', 'NO', 'ONE')).toBe('OK');
    group.point('c', 'b');
    expect(group.call('b', 'GET', 'key')).toBe('value');
  });

  it('do not replace a member that is only cut off, even if they answer at its address', () => {
    const group = new Group(['a']);
    group.addReplica('b', 'a', [`replica-announce-ip ${group.address('c')}`]);
    group.untilMembers('a', 2);
    group.virtualWorld.network.partition(['a'], ['b']);
    group.virtualWorld.network.cut('a', 'b');
    group.addReplica('c', 'a');
    group.advance(5000);
    // The cut replica needs no other answer to become master, so it must have every acknowledged write.
    expect(String(group.call('a', 'SET', 'key', 'value'))).toContain('NOREPLICAS');
  });
});

describe('a server that cannot write its file', () => {
  it('as master acknowledges nothing with members that the file does not name, until it can write again', () => {
    const group = new Group(['a']);
    group.advance(100);
    const repair = group.breakFile('a');
    for (const name of ['b', 'c']) group.addReplica(name, 'a');
    group.advance(5000);
    expect(String(group.call('a', 'SET', 'key', 'value'))).toContain('NOTLEADING');
    expect(group.info('b').durable_is_member).toBe('0');
    repair();
    group.untilSafe('a');
    expect(group.call('a', 'SET', 'key', 'value')).toBe('OK');
  });

  it('as replica gives no vote and does not become master, and its master says so', () => {
    const group = new Group(['a', 'b', 'c']);
    const repair = group.breakFile('c');
    group.call('a', 'CLIENT', 'KILL', 'TYPE', 'replica');
    group.call('a', 'CONFIG', 'SET', 'replica-announce-ip', 'a');
    group.advance(3000);
    expect(group.info('a')).toMatchObject({ durable_members_connected: '2', durable_survives_failure: '0' });
    group.kill('a');
    expect(String(group.call('c', 'REPLICAOF', 'NO', 'ONE'))).toContain(
      'cannot write its durable-group-file',
    );
    expect(String(group.call('b', 'REPLICAOF', 'NO', 'ONE'))).toContain('2 are needed');
    repair();
    expect(group.call('b', 'REPLICAOF', 'NO', 'ONE')).toBe('OK');
  });
});

describe('a dead replica', () => {
  it.each([
    ['killed', (group: Group) => group.kill('c')],
    ['frozen', (group: Group) => group.pause('c')],
  ])('that was %s is replaced at a new address, and the master may die then', (_how, fail) => {
    const group = new Group(['a', 'b', 'c']);
    group.untilSafe('a');
    fail(group);
    group.untilHolds(() => group.info('a').durable_survives_failure === '0', 2000);
    group.addReplica('d', 'a');
    group.untilSafe('a', 3000);
    expect(group.info('a').durable_members).toBe('3');
    expect(group.call('a', 'SET', 'key', 'value')).toBe('OK');
    group.advance(10);
    group.kill('a');
    expect(group.call('d', 'REPLICAOF', 'NO', 'ONE')).toBe('OK');
    group.point('b', 'd');
    expect(group.call('d', 'GET', 'key')).toBe('value');
  });

  it('is never a member beside its replacement, even if the master has not noticed its death', () => {
    const group = new Group(['a', 'b', 'c']);
    group.pause('c');
    group.addReplica('d', 'a');
    group.until(() => group.service('d').replication.group.status().isMember);
    expect(group.info('d').durable_members).toBe('3');
  });

  it('does not keep the other replica from joining again after a restart', () => {
    const group = new Group(['a', 'b', 'c']);
    group.advance(100);
    group.kill('c');
    group.kill('b');
    group.restart('b');
    group.untilWrites('a');
  });

  it.each<[string, (group: Group) => void]>([
    [
      'a restart without its file',
      (group) => {
        group.member('b').replaceMachine();
        group.restart('b');
      },
    ],
    [
      'a change of the mode',
      (group) => {
        for (const value of [0, 1]) group.call('b', 'CONFIG', 'SET', 'min-replicas-to-acknowledge', value);
      },
    ],
  ])('is waited for if the other replica has forgotten its votes in %s', (_title, forget) => {
    const group = new Group(['a', 'b', 'c']);
    group.advance(100);
    group.virtualWorld.network.partition(['a'], ['b']);
    group.virtualWorld.network.partition(['a'], ['c']);
    expect(group.call('c', 'REPLICAOF', 'NO', 'ONE')).toBe('OK');
    group.kill('c');
    forget(group);
    group.virtualWorld.network.heal();
    group.untilUp('b');
    group.advance(3000);
    expect(group.call('a', 'SET', 'key', 'value')).not.toBe('OK');
  });

  it('leaves a group that is large enough without it', () => {
    const group = new Group(['a', 'b', 'c', 'd']);
    group.kill('d');
    group.advance(10);
    expect(group.info('a').durable_survives_failure).toBe('0');
    group.untilSafe('a', 2000);
  });

  it('does not keep the first replicas of a group from joining', () => {
    const group = new Group(['a']);
    group.addReplica('b', 'a');
    group.until(() => group.service('a').replication.group.record?.former !== null);
    group.kill('b');
    for (const name of ['c', 'd']) group.addReplica(name, 'a');
    group.untilSafe('a');
  });
});

describe('a master that restarts while a replica is dead', () => {
  function restarted(
    directives: readonly string[],
    meanwhile: (group: Group) => void = () => undefined,
  ): Group {
    const group = new Group(['a', 'b', 'c'], directives);
    group.advance(1000);
    group.virtualWorld.network.partition(['a'], ['b']);
    group.virtualWorld.network.cut('a', 'b');
    meanwhile(group);
    expect(group.call('a', 'SET', 'key', 'value')).toBe('OK');
    group.kill('c');
    group.losePower('a');
    group.virtualWorld.network.heal();
    group.restart('a');
    return group;
  }

  it('leads again if its log has every write', () => {
    const group = restarted(LOGGED);
    group.untilWrites('a');
    expect(group.call('a', 'GET', 'key')).toBe('value');
  });

  it.each<[string, readonly string[], (group: Group) => void]>([
    ['appendfsync everysec', ['appendonly yes'], () => undefined],
    ['a log that was switched off', LOGGED, (group) => group.call('a', 'CONFIG', 'SET', 'appendonly', 'no')],
  ])('waits for that replica after %s', (_title, directives, meanwhile) => {
    const group = restarted(directives, meanwhile);
    group.advance(5000);
    expect(group.info('a').durable_state).not.toBe('leading');
    expect(String(group.call('b', 'REPLICAOF', 'NO', 'ONE'))).toContain('NOTSAFE');
  });
});

it('a group of two takes its former master back empty under the name that it has announced', () => {
  const group = new Group(['a', 'b']);
  group.virtualWorld.network.names.set('a.example', group.address('a'));
  group.call('a', 'CONFIG', 'SET', 'replica-announce-ip', 'a.example');
  group.advance(2000);
  group.member('a').replaceMachine();
  expect(group.call('b', 'REPLICAOF', 'NO', 'ONE')).toBe('OK');
  group.restart('a');
  group.advance(100);
  group.call('a', 'CONFIG', 'SET', 'replica-announce-ip', 'a.example');
  group.point('a', 'b');
  group.untilWrites('b');
});

it('a replica takes over when the empty successor of its master follows it', () => {
  const group = new Group(['a', 'b']);
  group.member('a').replaceMachine();
  group
    .member('a')
    .appendConfiguration(['min-replicas-to-acknowledge 1', `replicaof ${group.address('b')} 6379`]);
  group.restart('a');
  group.untilWrites('b');
  expect(group.info('a').role).toBe('slave');
});

it('a new server leaves another replica when the name that has led there leads to the master', () => {
  const group = new Group(['a', 'b']);
  const { names } = group.virtualWorld.network;
  names.set('master.example', group.address('b'));
  group.addReplica('c', 'b');
  group.call('c', 'REPLICAOF', 'master.example', 6379);
  group.advance(3000);
  const { link } = group.member('c').dataService!.replication.asReplica!;
  const { applier } = link;
  group.advance(3000);
  expect(link.isUp && link.applier === applier).toBe(true);
  expect(group.info('c').durable_is_member).toBe('0');
  names.set('master.example', group.address('a'));
  group.untilSafe('a');
  expect(group.info('a').durable_members).toBe('3');
});

it('a master with an announced name sees that it has taken the place of a member', () => {
  const group = new Group(['a']);
  group.call('a', 'CONFIG', 'SET', 'min-replicas-to-acknowledge', 2);
  group.addReplica('b', 'a', ['min-replicas-to-acknowledge 2', 'replica-announce-ip b']);
  group.addReplica('c', 'a', ['min-replicas-to-acknowledge 2']);
  group.untilWrites('a');
  group.member('b').replaceMachine();
  group.kill('a');
  expect(group.call('c', 'REPLICAOF', 'NO', 'ONE')).toBe('OK');
  group.restart('b');
  group.point('b', 'c');
  group.untilUp('b');
  group.advance(100);
  expect(group.call('b', 'REPLICAOF', 'NO', 'ONE')).toBe('OK');
  group.point('c', 'b');
  group
    .member('a')
    .appendConfiguration(['min-replicas-to-acknowledge 2', `replicaof ${group.address('b')} 6379`]);
  group.restart('a');
  group.untilWrites('b');
});

describe('a group in which every replica must acknowledge', () => {
  const NAMED = ['replica-announce-ip replica.example'];

  /** The replica `b` is cut off, and `c` announces its name, which then leads to this host. */
  function withMovedName(hostOf: (group: Group) => string): Group {
    const group = new Group(['a']);
    const { network } = group.virtualWorld;
    group.addReplica('b', 'a', NAMED);
    network.names.set('replica.example', group.address('b'));
    group.untilWrites('a');
    network.partition(['a'], ['b']);
    network.cut('a', 'b');
    group.addReplica('c', 'a', NAMED);
    network.names.set('replica.example', hostOf(group));
    return group;
  }

  it('takes an empty server to which the announced name of a member has moved', () => {
    withMovedName((group) => group.address('c')).untilWrites('a', 20_000);
  });

  it('waits for the member as long as its name has not moved', () => {
    const group = withMovedName((each) => each.address('b'));
    group.advance(20_000);
    expect(String(group.call('a', 'SET', 'key', 'value'))).toContain('NOREPLICAS');
  });

  it('takes an empty server at the own address of a member behind a proxy', () => {
    const group = new Group(['a']);
    group.addReplica('b', 'a', BEHIND_PROXY);
    group.untilWrites('a');
    group.member('b').replaceMachine();
    group.restart('b');
    group.untilWrites('a');
  });
});

it('a candidate reaches a member at its own address when only that member is behind a proxy', () => {
  const group = new Group(['a', 'b']);
  group.addReplica('c', 'a', BEHIND_PROXY);
  group.untilSafe('a');
  group.kill('a');
  group.advance(100);
  expect(group.call('b', 'REPLICAOF', 'NO', 'ONE')).toBe('OK');
});

it('a group of two servers never survives a failure', () => {
  const group = new Group(['a', 'b']);
  group.untilWrites('a');
  expect(group.info('a').durable_survives_failure).toBe('0');
});

describe('a master with appendfsync always', () => {
  it.each([
    ['appendonly', 'no'],
    ['appendfsync', 'no'],
    ['appendfsync', 'everysec'],
  ])('does not wait for the disks of replicas with %s %s', (directive, value) => {
    const group = new Group(['a', 'b', 'c'], LOGGED);
    for (const name of ['b', 'c']) group.call(name, 'CONFIG', 'SET', directive, value);
    group.advance(1100);
    const startMs = group.nowMs;
    for (let i = 0; i < 3; i++) expect(group.call('a', 'SET', 'key', i)).toBe('OK');
    expect(group.nowMs - startMs).toBeLessThan(500);
  });
});

describe('the setting is raised above the number of replicas', () => {
  const replace = (group: Group, name: string): void => {
    group.member(name).replaceMachine();
    group.restart(name);
  };

  it('keeps the data when the master comes back empty', () => {
    const group = new Group(['a', 'b', 'c']);
    expect(group.call('a', 'SET', 'key', 'value')).toBe('OK');
    group.call('a', 'CONFIG', 'SET', 'min-replicas-to-acknowledge', 3);
    group.advance(3000);
    expect(group.info('a').durable_recorded_acknowledgements).toBe('1');
    expect(String(group.call('a', 'SET', 'key', 'later'))).toContain('NOREPLICAS');
    replace(group, 'a');
    group.advance(5000);
    expect(group.call('b', 'REPLICAOF', 'NO', 'ONE')).toBe('OK');
    for (const name of ['a', 'c']) group.point(name, 'b');
    group.untilWrites('b');
    expect(group.call('b', 'GET', 'key')).toBe('value');
  });

  it.each([
    ['one replica', 1, ['b']],
    ['both replicas', 2, ['b', 'c']],
  ])(
    'after the replacement of %s, the next master does not wait for a dead id',
    (_name, setting, replaced) => {
      const group = new Group(['a', 'b', 'c'], [`min-replicas-to-acknowledge ${setting}`]);
      group.untilWrites('a');
      for (const name of replaced) group.kill(name);
      group.call('a', 'CONFIG', 'SET', 'min-replicas-to-acknowledge', 3);
      for (const name of replaced) replace(group, name);
      group.advance(10_000);
      expect(group.info('a')).toMatchObject({ durable_members: '3', durable_members_changing: '0' });
      group.call('b', 'CONFIG', 'SET', 'min-replicas-to-acknowledge', 3);
      expect(group.call('b', 'REPLICAOF', 'NO', 'ONE')).toBe('OK');
      for (const name of ['a', 'c']) group.point(name, 'b');
      group.addReplica('d', 'b');
      group.untilWrites('b');
    },
  );
});
