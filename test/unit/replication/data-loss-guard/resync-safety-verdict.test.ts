/** What a full resynchronization would do to the dataset of a server outside a durable group. */
import { expect, test } from 'vitest';
import { parseHistories } from '../../../../src/replication/dataset/histories.js';
import {
  formatReport,
  parseReport,
  reportInInfo,
  type MasterProcess,
} from '../../../../src/replication/data-loss-guard/master-dataset-report.js';
import {
  judgeResync,
  type LocalDataset,
  type ResyncVerdict,
} from '../../../../src/replication/data-loss-guard/resync-safety-verdict.js';

const HOUR_MS = 3_600_000;

/** `a:5` is the history with the id aaaa…, up to but not including offset 5. */
const historiesOf = (text: string): LocalDataset['histories'] =>
  parseHistories(text.replace(/[a-z]/g, (letter) => letter.repeat(40)));
const keys = (total: number, persistent = total): Pick<LocalDataset, 'keys'> => ({
  keys: { total, persistent },
});

/** A replica that had its master's stream a second ago, and whose last write ends at offset 50 000. */
const REPLICA: LocalDataset = {
  histories: historiesOf('a:60001'),
  tailAfter: ({ offset }) => (offset < 50_000 ? 'writes' : 'none'),
  ...keys(100),
  assignment: 'same',
  isCopy: true,
  isLeftover: false,
  hasChanges: true,
  sourceRunId: 'former',
  awayMs: 1000,
  hasRefused: false,
  trustsRestarts: false,
};
const RESTARTED: MasterProcess = {
  runId: 'present',
  uptimeMs: 500,
  isMaster: true,
  isPromoted: false,
  hasLoadedLog: false,
  hasStartedEmpty: false,
  hasChanges: false,
  ...keys(100),
};
const EMPTY = { hasStartedEmpty: true, ...keys(0) };
const STOCK = { isPromoted: null };
const SERVING = { uptimeMs: HOUR_MS, hasChanges: true };
const PROMOTED = { ...SERVING, isPromoted: true };
const COLD = { awayMs: Infinity, sourceRunId: null, hasChanges: false, tailAfter: () => 'unknown' as const };
const ORDERED = { assignment: 'failover' as const };
const DEMOTED = { ...ORDERED, isCopy: false, awayMs: Infinity };

const CASES: [string, Partial<LocalDataset>, string, Partial<MasterProcess> | null, ResyncVerdict['kind']][] =
  [
    ['is ahead in the same history', {}, 'a:90000', SERVING, 'covered'],
    ['has restarted with all data', {}, 'b:60001,a:60001', {}, 'covered'],
    ['has restarted without some heartbeats', {}, 'b:50001,a:50001', {}, 'covered'],
    ['was flushed and has restarted', {}, 'b:1,a:60001', EMPTY, 'covered'],
    [
      'is stock, and has deleted keys while this server was stopped',
      COLD,
      'b:1',
      { ...STOCK, hasLoadedLog: true, ...keys(0) },
      'unknown',
    ],
    [
      'has restarted from the snapshot of its promotion',
      { histories: historiesOf('b:60001,a:101') },
      'c:101,a:101',
      {},
      'lost',
    ],
    ['has restarted empty', {}, 'b:1', EMPTY, 'lost'],
    ['has restarted from an older snapshot', {}, 'b:101,a:101', {}, 'lost'],
    ['has restarted from a snapshot without an id', {}, 'b:1', {}, 'lost'],
    [
      'has restarted from such a snapshot, in a group without writes',
      { hasChanges: false },
      'b:1',
      {},
      'unknown',
    ],
    ['is stock, and has restarted from an older snapshot', {}, 'b:101,a:101', STOCK, 'lost'],
    ['is stock, and has loaded its whole AOF', {}, 'b:1', { ...STOCK, hasLoadedLog: true }, 'unknown'],
    [
      'is stock, and has fewer keys after loading its AOF',
      {},
      'b:1',
      { ...STOCK, hasLoadedLog: true, ...keys(99) },
      'unknown',
    ],
    [
      'is stock, and some keys have expired',
      keys(100, 10),
      'b:1',
      { ...STOCK, hasLoadedLog: true, ...keys(70, 10) },
      'unknown',
    ],
    [
      'is stock, and has freed its backlog',
      {},
      'b:90000',
      { ...STOCK, ...SERVING, runId: 'former' },
      'unknown',
    ],
    [
      'is stock, and was promoted behind the same address',
      {},
      'b:900,a:101',
      { ...STOCK, ...SERVING },
      'diverged',
    ],
    ['is stock, and two failovers ahead', {}, 'c:90000,b:80000', { ...STOCK, ...SERVING }, 'unknown'],
    [
      'is an unrelated server at the same address',
      {},
      'x:90000,y:80000',
      { ...PROMOTED, ...keys(900) },
      'lost',
    ],
    ['was promoted with fewer writes', ORDERED, 'b:900,a:101', PROMOTED, 'diverged'],
    ['is stock, and was promoted just after its start', ORDERED, 'b:900,a:101', STOCK, 'diverged'],
    ['was promoted, and has restarted empty', ORDERED, 'c:1', EMPTY, 'lost'],
    [
      'replaces this server, which has restarted empty',
      { ...DEMOTED, histories: historiesOf('x:1') },
      'b:9,a:9',
      { ...PROMOTED, ...keys(0) },
      'diverged',
    ],
    [
      'replaces this server, which has restarted with less',
      { ...DEMOTED, histories: historiesOf('x:200,a:101') },
      'b:900,a:900',
      {},
      'diverged',
    ],
    ['is empty, and an operator has named it', { assignment: 'operator' }, 'b:1', EMPTY, 'unknown'],
    ['is itself a replica', {}, 'b:1', { ...EMPTY, isMaster: false }, 'unknown'],
    ['has lost the history an hour ago, and has served since', COLD, 'b:900,a:101', SERVING, 'diverged'],
    [
      'has done so, and was refused all the time',
      { ...COLD, hasRefused: true },
      'b:900,a:101',
      SERVING,
      'lost',
    ],
    ['has been empty and unused for an hour', COLD, 'b:1', { ...EMPTY, uptimeMs: HOUR_MS }, 'lost'],
    ['has restarted since a failover that this server has missed', COLD, 'c:900,b:900,a:101', {}, 'diverged'],
    ['starts together with this server, a few bytes behind', COLD, 'b:59001,a:59001', {}, 'diverged'],
    [
      'is empty, while this server has only the file of its first synchronization',
      { ...COLD, isLeftover: true },
      'b:1',
      EMPTY,
      'unknown',
    ],
    [
      'is stock, and has served before this server started',
      COLD,
      'b:900,a:101',
      { ...STOCK, hasChanges: true, uptimeMs: 20_000 },
      'diverged',
    ],
    ['starts together with this server, far behind', COLD, 'b:101,a:101', {}, 'lost'],
    [
      'has more keys than the template of this server',
      { ...COLD, isCopy: false },
      'b:1',
      keys(900),
      'unknown',
    ],
    ['has restarted with less, under a member', { trustsRestarts: true }, 'b:101,a:101', {}, 'diverged'],
    ['has restarted empty, under a member', { trustsRestarts: true }, 'b:1', EMPTY, 'lost'],
    ['denies INFO, and announces a lower offset', {}, 'b:1', null, 'lost'],
    ['denies INFO, and announces a higher offset', {}, 'b:90000', null, 'unknown'],
    ['denies INFO, and was promoted', ORDERED, 'b:900', null, 'diverged'],
  ];

test.each(CASES)('a master that %s', (_, own, histories, process, kind) => {
  const master = { histories: historiesOf(histories), process: process && { ...RESTARTED, ...process } };
  expect(judgeResync({ ...REPLICA, ...own }, master).kind).toBe(kind);
});

test('a report is read as it was written, and other texts are no report', () => {
  const histories = historiesOf('b:9,a:5');
  expect(parseReport(formatReport(histories, RESTARTED))).toEqual({ histories, process: RESTARTED });
  for (const text of ['', 'a b empty', '{}', '{"histories":"a:1"}']) expect(parseReport(text)).toBeNull();
});

test('the INFO of a stock master gives a report', () => {
  const info = {
    run_id: 'present',
    uptime_in_seconds: '2',
    role: 'master',
    master_replid: 'b'.repeat(40),
    master_replid2: '0'.repeat(40),
    master_repl_offset: '0',
    second_repl_offset: '-1',
    db0: 'keys=5,expires=2,avg_ttl=0',
    db3: 'keys=1,expires=0,avg_ttl=0',
  };
  expect(reportInInfo(new Map(Object.entries(info)))).toEqual({
    histories: historiesOf('b:1'),
    process: { ...RESTARTED, ...STOCK, uptimeMs: 2000, ...keys(6, 4) },
  });
});
