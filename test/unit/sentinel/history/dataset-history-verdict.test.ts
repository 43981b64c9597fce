import { describe, expect, it } from 'vitest';
import type { DatasetReport } from '../../../../src/sentinel/history/dataset-report.js';
import { ReplicationIdLineage } from '../../../../src/sentinel/history/replication-id-lineage.js';
import { ReplicationProgress } from '../../../../src/sentinel/history/replication-progress.js';
import { hasMoreThan, type Restart } from '../../../../src/sentinel/history/restart-data-loss.js';
import {
  judgeHistory,
  type GroupRecord,
  type ServerFacts,
  type ServerRecord,
} from '../../../../src/sentinel/history/dataset-history-verdict.js';

const keys = (count: number) => ({ total: count, persistent: count });

/** The master `b` has continued `a`, and has written 1000 bytes a second for a minute. It has 1000 keys. */
function group(): GroupRecord {
  const lineage = new ReplicationIdLineage();
  lineage.addMaster(['a']);
  lineage.addMaster(['b', 'a']);
  const progress = new ReplicationProgress(lineage);
  for (let ms = 0; ms <= 60_000; ms += 1000)
    progress.add({ id: 'b', offset: ms, atMs: ms, keys: keys(1000) }, 10_000);
  return { lineage, progress, downAfterMs: 1000, isDurable: false, masterConfigFile: '/redis.conf' };
}

const DATASET: DatasetReport = {
  runId: 'known',
  isMaster: false,
  uptimeMs: 100_000,
  configFile: '/redis.conf',
  ids: ['b', 'a'],
  offset: 60_000,
  forkOffset: 0,
  ancestors: [],
  keys: keys(1000),
  hasAof: false,
  hasStartedEmpty: false,
  isUnchanged: false,
  commandCount: 10,
  isLoading: false,
  isGuarded: false,
};
const RECORD: ServerRecord = {
  runId: 'known',
  configFile: '/redis.conf',
  keys: keys(1000),
  position: { id: 'b', offset: 60_000 },
  past: 'replica',
};
const FORMER: ServerRecord = { ...RECORD, position: { id: 'a', offset: 0 }, past: 'replaced' };

function server(dataset: Partial<DatasetReport>, facts: Partial<ServerFacts> = {}): ServerFacts {
  return {
    dataset: { ...DATASET, ...dataset },
    record: RECORD,
    follows: 'group',
    link: 'lost',
    isOutdated: false,
    isMasterItself: false,
    otherName: null,
    hasOutsiders: false,
    isInDurableGroup: false,
    watchedMs: 10_000,
    ...facts,
  };
}

/** A new process without an id of the group, which says that it is a master. */
function newcomer(dataset: Partial<DatasetReport>, facts: Partial<ServerFacts> = {}): ServerFacts {
  return server(
    { runId: 'new', ids: ['x'], offset: 0, isMaster: true, ...dataset },
    { follows: 'nobody', link: 'none', ...facts },
  );
}

describe('the verdict on a server', () => {
  it.each<[string, ServerFacts, string]>([
    ['a replica that has just lost its master', server({}), 'current'],
    ['a replica that lacks five seconds', server({ offset: 55_000 }), 'current'],
    ['a replica that lacks more than ten timeouts', server({ offset: 40_000 }), 'stale'],
    ['a replica that lacks most keys', server({ offset: 59_000, keys: keys(400) }), 'stale'],
    [
      'a replica that has got a FLUSHALL since the last sample',
      server({ offset: 60_100, keys: keys(0) }),
      'current',
    ],
    [
      'a linked replica with an old report',
      server({ offset: 0, keys: keys(0) }, { link: 'up', isOutdated: true }),
      'current',
    ],
    ['a replica of a master whose new id is unknown', server({ ids: ['y'], offset: 5 }), 'current'],
    [
      'a replica restarted from a snapshot that lacks five seconds',
      server({ runId: 'new', offset: 55_000 }, { link: 'none' }),
      'stale',
    ],
    [
      'a replica restarted from its AOF',
      server({ runId: 'new', ids: ['x'], hasAof: true }, { link: 'none' }),
      'current',
    ],
    [
      'a replica restarted empty',
      server({ runId: 'new', ids: ['x'], keys: keys(0) }, { link: 'none' }),
      'stale',
    ],
    [
      'a replica of an unrelated master',
      server({ runId: 'new', ids: ['x'] }, { follows: 'outsider', link: 'up' }),
      'foreign',
    ],
    [
      'a replica that an operator has moved',
      server({ ids: ['x'] }, { follows: 'outsider', link: 'up' }),
      'foreign',
    ],
    ['a replica that was pointed at a dead address', server({}, { follows: 'outsider' }), 'current'],
    ['the master under another address', server({}, { isMasterItself: true }), 'foreign'],
    ['the master of another name', server({}, { otherName: 'other' }), 'foreign'],
    ['a former master with its AOF', newcomer({ hasAof: true }, { record: FORMER, watchedMs: 0 }), 'stale'],
    ['a former master that is empty', newcomer({ keys: keys(0) }, { record: FORMER, watchedMs: 0 }), 'stale'],
    [
      'a former master with fewer keys, at first',
      newcomer({ keys: keys(10) }, { record: FORMER, watchedMs: 0 }),
      'pending',
    ],
    ['a former master with fewer keys, later', newcomer({ keys: keys(10) }, { record: FORMER }), 'stale'],
    [
      "a server with more keys at a former master's address",
      newcomer({ keys: keys(5000) }, { record: FORMER }),
      'unknown',
    ],
    [
      "another installation at a former master's address",
      newcomer({ configFile: '/other.conf' }, { record: FORMER }),
      'unknown',
    ],
    ["a master with other keys at a replica's address", newcomer({ keys: keys(500) }), 'unknown'],
    ['a master with replicas of its own', newcomer({}, { hasOutsiders: true }), 'foreign'],
    ['a clone with replicas of its own', newcomer({ ids: ['x', 'b'] }, { hasOutsiders: true }), 'foreign'],
    [
      'a former master that a template lists',
      newcomer({ hasAof: true, keys: keys(600) }, { record: null }),
      'stale',
    ],
    [
      'a server that was promoted and restarted unseen',
      newcomer({ ids: ['y', 'x'], ancestors: [{ id: 'b', offset: 60_000 }] }),
      'current',
    ],
    ['a server that is loading', newcomer({ isLoading: true, keys: keys(0) }), 'pending'],
  ])('%s', (_, facts, kind) => {
    expect(judgeHistory(facts, group()).kind).toBe(kind);
  });
});

describe('a replica has more than its restarted master', () => {
  const record = group();
  function restart(dataset: Partial<DatasetReport>, isOtherServer = false): Restart {
    const loaded = { ...DATASET, runId: 'new', isMaster: true, ids: ['x'], ...dataset };
    return {
      loaded,
      position: record.lineage.positionOf(loaded),
      isOtherServer,
      before: record.progress,
    };
  }

  it.each<[string, Restart, ServerFacts, boolean]>([
    ['that is empty', restart({ keys: keys(0) }), server({}), true],
    ['with an older snapshot', restart({ ids: ['x', 'b'], forkOffset: 59_000 }), server({}), true],
    [
      'with the snapshot of its shutdown',
      restart({ ids: ['x', 'b'], forkOffset: 60_000 }),
      server({}),
      false,
    ],
    ['with a snapshot without an id', restart({}), server({}), true],
    ['with a snapshot without an id, in a cold start', restart({}), server({}, { link: 'none' }), false],
    ['with its whole AOF', restart({ hasAof: true }), server({}), false],
    ['with a shorter AOF', restart({ hasAof: true, keys: keys(900) }), server({}), true],
    [
      'with fewer keys, if the replica has missed writes',
      restart({ hasAof: true, keys: keys(900) }),
      server({ offset: 100 }),
      false,
    ],
    [
      'with fewer keys, if the replica was cut off',
      restart({ hasAof: true, keys: keys(900) }),
      server({}, { link: 'up' }),
      false,
    ],
    [
      'that is empty, if the replica has loaded an old snapshot',
      restart({ keys: keys(0) }),
      server({ offset: 100 }, { link: 'none' }),
      false,
    ],
    [
      'that has served before the replica started',
      restart({ ids: ['x', 'b'], forkOffset: 59_000 }),
      server({ uptimeMs: 0 }, { link: 'none' }),
      false,
    ],
    [
      'that has served before a guarded replica started',
      restart({ keys: keys(0) }),
      server({ uptimeMs: 0, isGuarded: true }, { link: 'none' }),
      false,
    ],
    ['that is another server', restart({ hasAof: true, keys: keys(5000) }, true), server({}), true],
    ['that it has copied', restart({ keys: keys(0) }), server({ ids: ['x'] }, { link: 'up' }), false],
  ])('%s', (_, master, replica, hasMore) => {
    expect(
      hasMoreThan(master, master.loaded, { wasConnected: replica.link === 'lost', ...replica }, record),
    ).toBe(hasMore);
  });
});
