/** What the servers of a durable group keep and tell, so that the right one can take over. */
import { describe, expect, it } from 'vitest';
import { formatTerm, NO_TERM } from '../../../../src/failover/durable/term.js';
import { PROTOCOL_VERSION } from '../../../../src/failover/protocol-version.js';
import { Group } from '../../../support/simulated-group.js';

const ABC = ['a', 'b', 'c'];
const LOGGED = ['appendonly yes', 'appendfsync always'];

/** The answer of a server to a candidate. */
function answerAt(group: Group, name: string): unknown {
  return JSON.parse(
    String(group.call(name, 'REPLCONF', 'PREPARE', formatTerm(NO_TERM), 'PROTOCOL', PROTOCOL_VERSION)),
  );
}

/** Starts a server again where it reaches no other one. */
function restartAlone(group: Group, name: string): void {
  group.virtualWorld.network.partition(
    [name],
    ABC.filter((each) => each !== name),
  );
  group.restart(name);
  group.advance(200);
}

describe('a master that stops hands over', () => {
  it('to a replica that returns while it waits for a frozen one', () => {
    const group = new Group(ABC, LOGGED);
    group.untilSafe('a');
    group.pause('c');
    group.kill('b');
    group.advance(100);
    group.processOf('a').signal('SIGTERM');
    group.advance(100);
    group.restart('b');
    group.untilHolds(() => !group.member('a').isRunning);
    expect(group.info('b').role).toBe('master');
  });

  it('to a replica that does not count yet when the shutdown begins', () => {
    const group = new Group(ABC);
    group.untilSafe('a');
    group.kill('c');
    group.pause('b');
    group.send('a', ['SET', 'key', 'value'], () => undefined);
    group.advance(2000);
    expect(group.info('a').durable_members_connected).toBe('0');
    group.processOf('a').signal('SIGTERM');
    group.advance(10);
    group.resume('b');
    group.untilHolds(() => !group.member('a').isRunning);
    expect(group.info('b').role).toBe('master');
  });
});

it('a new master answers no read in the turn of its promotion without asking its members', () => {
  const group = new Group(ABC);
  group.call('a', 'SET', 'key', 'value');
  group.kill('a');
  const replies: unknown[] = [];
  const client = group.client('b', replies);
  for (const command of ['REPLICAOF NO ONE', 'GET key'])
    client.send(command.split(' '), (reply) => replies.push(reply));
  group.until(() => group.service('b').replication.asReplica === null);
  group.advance(300);
  expect(replies).not.toContain('value');
});

it('a voter tells where a candidate has asked from', () => {
  const group = new Group(ABC);
  group.kill('a');
  group.call('b', 'REPLICAOF', 'NO', 'ONE');
  expect(answerAt(group, 'c')).toMatchObject({ visitors: [`${group.address('b')}:6379`] });
});

it('a master does not count a replica as connected that cannot become a member', () => {
  const group = new Group(ABC);
  for (const name of ['b', 'c']) group.kill(name);
  group.addReplica('d', 'a');
  group.untilUp('d');
  group.advance(500);
  expect(group.info('a').durable_members_connected).toBe('0');
});

it('a replica gives up a handshake that has gone silent, when its master announces itself', () => {
  const group = new Group(ABC, ['durable-election-timeout 1000']);
  const link = (): string => group.service('b').replication.asReplica!.link.stateName;
  const { network } = group.virtualWorld;
  group.pause('a');
  network.cut('b', 'a');
  group.until(() => link() === 'handshake');
  network.drop('b', 'a');
  group.resume('a');
  expect(group.until(() => link() === 'connected')).toBeLessThan(5000);
});

describe('after a restart', () => {
  it('a replica has the place at which it was promoted, although it has never led', () => {
    const group = new Group(ABC, [...LOGGED, 'repl-ping-replica-period 1']);
    group.untilWrites('a');
    group.advance(1500);
    for (const name of ['a', 'c']) group.kill(name);
    group.advance(10);
    const { replication } = group.service('b');
    const { history } = replication.group.status();
    replication.promote();
    group.processOf('b').signal('SIGTERM');
    group.until(() => !group.member('b').isRunning);
    restartAlone(group, 'b');
    const restarted = group.service('b').replication.group;
    expect([restarted.status().history, restarted.status().isRecovering]).toEqual([history, false]);
  });

  it('a new member knows the term of its first snapshot', () => {
    const group = new Group(ABC, LOGGED);
    group.untilWrites('a');
    group.addReplica('d', 'a');
    group.untilMembers('a', 4);
    group.advance(100);
    const folder = group.service('d').persistence.aof.path;
    const { disk } = group.processOf('d');
    const log = disk.listDirectorySync(folder).find((name) => name.endsWith('.incr.aof'));
    disk.replaceFileSync(`${folder}/${log}`, Buffer.alloc(0), 0o600);
    group.kill('d');
    restartAlone(group, 'd');
    expect(group.service('d').replication.group.status().history.term).toEqual(
      group.service('a').replication.group.status().history.term,
    );
  });

  it('a replica that had lost its dataset may lead if its files have no keys either', () => {
    const group = new Group(ABC, LOGGED);
    group.untilSafe('a');
    group.service('b').persistence.datasetLoss.begin();
    group.advance(100);
    group.kill('b');
    restartAlone(group, 'b');
    expect(group.service('b').server.persistenceStatus.isDatasetLost).toBe(true);
    expect(answerAt(group, 'b')).toMatchObject({ priority: 100 });
  });
});
