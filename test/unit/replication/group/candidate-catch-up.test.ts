/** A candidate copies the last writes from a replica that has them and cannot take over itself. */
import { describe, expect, it } from 'vitest';
import { storedTerm } from '../../../../src/failover/durable/history-position.js';
import { Group } from '../../../support/simulated-group.js';

const LOGGING = ['appendonly yes'];
const ELECTING = [...LOGGING, 'durable-election-timeout 1000'];
const SHORT_BACKLOG = ['repl-backlog-size 16384', 'repl-backlog-disk-size 0'];

/** Only b has the value of `last`, and it must not take over. */
function groupWithoutMaster(
  lines: readonly string[],
  value: string,
  failure: 'kill' | 'pause' = 'kill',
): Group {
  const group = new Group(['a', 'b', 'c'], lines);
  group.untilSafe('a');
  expect(group.call('a', 'SET', 'first', 'everywhere')).toBe('OK');
  group.call('b', 'CONFIG', 'SET', 'replica-priority', 0);
  group.advance(100);
  group.virtualWorld.network.partition(['a'], ['c']);
  expect(group.call('a', 'SET', 'last', value)).toBe('OK');
  group[failure]('a');
  return group;
}

describe('if only a replica with priority 0 has the last write', () => {
  it.each(['kill', 'pause'] as const)('the other one copies it and takes over after a %s', (failure) => {
    const group = groupWithoutMaster(ELECTING, 'acknowledged', failure);
    group.untilWrites('c');
    expect(group.call('c', 'GET', 'last')).toBe('acknowledged');
    expect(group.info('b')).toMatchObject({ role: 'slave', master_link_status: 'up' });
  });

  it('a repeated order succeeds in a group that people direct', () => {
    const group = groupWithoutMaster(LOGGING, 'acknowledged');
    const replies = [1, 2, 3].map(() => {
      group.advance(3000);
      return String(group.call('c', 'REPLICAOF', 'NO', 'ONE'));
    });
    const refusal = expect.stringContaining('has more of the data');
    expect(replies).toEqual([refusal, refusal, 'OK']);
    group.point('b', 'c');
    group.untilWrites('c');
    expect(group.call('c', 'GET', 'last')).toBe('acknowledged');
  });

  it('the other one takes a snapshot if the backlog is too short', () => {
    const value = 'x'.repeat(1_000_000);
    const group = groupWithoutMaster([...ELECTING, ...SHORT_BACKLOG], value);
    group.untilWrites('c');
    expect(group.call('c', 'MGET', 'first', 'last')).toEqual(['everywhere', value]);
  });

  it.each(['disabled', 'swapdb'])(
    'a snapshot that breaks off costs no data (repl-diskless-load %s)',
    (load) => {
      const lines = [...ELECTING, ...SHORT_BACKLOG, `repl-diskless-load ${load}`];
      const value = 'x'.repeat(1_000_000);
      const group = groupWithoutMaster(lines, value);
      const { replication, server } = group.service('c');
      const historyBefore = replication.group.status().history;
      group.call('b', 'CONFIG', 'SET', 'rdb-key-save-delay', 500_000);
      group.untilHolds(() => replication.asReplica?.link.stateName === 'sync');
      group.advance(100);
      group.pause('b');
      group.advance(15_000);
      expect(replication.asReplica?.link.isCatchingUp).toBe(false);
      expect(server.keyspace.databases[0].exists('first')).toBe(true);
      expect(replication.group.status().history).toEqual(historyBefore);
      group.resume('b');
      group.untilWrites('c');
      expect(group.call('c', 'MGET', 'first', 'last')).toEqual(['everywhere', value]);
    },
  );

  it('that replica sends the write from its log after a restart', () => {
    const group = groupWithoutMaster(ELECTING, 'acknowledged');
    group.call('b', 'CONFIG', 'REWRITE');
    group.kill('b');
    group.restart('b');
    group.untilWrites('c');
    expect(group.call('c', 'GET', 'last')).toBe('acknowledged');
    expect(group.call('b', 'INFO', 'stats')).toMatch(/sync_full:0\s+sync_partial_ok:1/);
  });

  it('that replica offers its copy although its log ends after its last mark', () => {
    const group = groupWithoutMaster(ELECTING, 'acknowledged');
    group.call('b', 'CONFIG', 'REWRITE');
    const { disk } = group.processOf('b');
    const folder = group.service('b').persistence.aof.path;
    const path = `${folder}/${disk.listDirectorySync(folder).find((name) => name.endsWith('.incr.aof'))}`;
    const log = disk.readFileSync(path);
    disk.replaceFileSync(path, log.subarray(0, log.indexOf('#REPL', log.indexOf('acknowledged'))), 0o600);
    for (const name of ['b', 'c']) group.kill(name);
    group.restart('b');
    group.advance(200);
    const { term, offset } = group.service('b').replication.group.status().history;
    expect(group.service('b').replication.streamPosition).toBeNull();
    const place = `${storedTerm({ term, group: group.service('b').replication.group.record!.group })} ${offset}`;
    expect(group.call('b', 'REPLCONF', 'CATCH-UP', place)).toBe('OK');
  });

  it.each(['killed', 'cut off'])(
    'a former master that was %s copies it when its successor is dead',
    (how) => {
      const group = new Group(['a', 'b', 'c'], ELECTING);
      const { network } = group.virtualWorld;
      group.untilSafe('a');
      group.call('b', 'CONFIG', 'SET', 'replica-priority', 0);
      if (how === 'killed') group.kill('a');
      else network.partition(['a'], ['b', 'c']);
      group.untilWrites('c');
      expect(group.call('c', 'SET', 'last', 'acknowledged')).toBe('OK');
      group.kill('c');
      if (how === 'killed') group.restart('a');
      else network.heal();
      group.advance(8000);
      expect(group.call('a', 'GET', 'last')).toBe('acknowledged');
    },
  );
});

it('a master with priority 0 leads again if it has the longest copy, because no other server can copy from it', () => {
  const group = new Group(['a', 'b', 'c'], [...ELECTING, 'appendfsync always']);
  group.untilSafe('a');
  group.call('a', 'CONFIG', 'SET', 'replica-priority', 0);
  group.call('a', 'CONFIG', 'REWRITE');
  group.kill('c');
  expect(group.call('a', 'SET', 'last', 'acknowledged')).toBe('OK');
  for (const name of ['a', 'b']) group.kill(name);
  for (const name of ['a', 'c']) group.restart(name);
  group.untilWrites('a');
  expect(group.call('a', 'GET', 'last')).toBe('acknowledged');
});

describe('writes of a master that has never led', () => {
  function groupWithDivergedReplica(): { group: Group; offsetBefore: number } {
    const group = new Group(['a', 'b', 'c'], LOGGING);
    group.untilSafe('a');
    group.call('a', 'SET', 'key', 'acknowledged');
    group.advance(1100);
    for (const name of ['b', 'c']) group.pause(name);
    group.kill('a');
    group.restart('a');
    group.untilHolds(() => group.member('a').dataService?.replication.group.isCampaigningMaster === true);
    const { replication } = group.service('a');
    const offsetBefore = replication.history.offset;
    group.client('a', []).send(['SET', 'key', 'unconfirmed'], () => undefined);
    group.advance(3000);
    expect(group.point('a', 'b')).toBe('OK');
    expect(replication.history.offset).toBeGreaterThan(offsetBefore);
    return { group, offsetBefore };
  }

  it('are not passed on', () => {
    const { group } = groupWithDivergedReplica();
    const { term, offset } = group.service('a').replication.history;
    const reply = group.call('a', 'REPLCONF', 'CATCH-UP', `${term} ${offset}`);
    expect(String(reply)).toContain('NOMASTERLINK');
  });

  it('do not lengthen its history after a restart as a replica', () => {
    const { group, offsetBefore } = groupWithDivergedReplica();
    group.processOf('a').signal('SIGTERM');
    group.untilHolds(() => !group.member('a').isRunning);
    group.restart('a');
    group.advance(1000);
    expect(group.service('a').replication.group.status().history.offset).toBeLessThanOrEqual(offsetBefore);
  });
});
