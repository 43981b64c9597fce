import { describe, expect, it } from 'vitest';
import { infoFields } from '../../../../src/client/info.js';
import {
  compareDatasets,
  compareServers,
  isSameGroup,
} from '../../../../src/replication/dataset/dataset-comparison.js';
import {
  foundingLabel,
  joinShards,
  labelAfterLoss,
  labelAfterRestore,
  originOf,
  separatedLabel,
  type DatasetFacts,
  type DatasetIdentity,
  type DatasetLabel,
  type ShardPosition,
} from '../../../../src/replication/dataset/identity.js';
import {
  datasetFields,
  identityInInfo,
  positionInStream,
} from '../../../../src/replication/dataset/info-fields.js';

const id = (digit: string): string => digit.repeat(40);
const FOUNDED = foundingLabel(id('f'));

/** @param text histories such as `b:300 a:200`, the present one first */
function shard(text: string, more: Partial<ShardPosition> = {}): ShardPosition {
  const histories = text.split(' ').map((entry) => ({ replid: id(entry[0]), end: Number(entry.slice(2)) }));
  return { histories, writesEnd: histories[0], slots: null, keyCount: 5, ...more };
}
const dataset = (label: DatasetLabel | null, ...shards: ShardPosition[]): DatasetIdentity => ({
  label,
  shards,
});
const relation = (candidate: DatasetIdentity, known: DatasetIdentity): string =>
  compareDatasets(candidate, known).relation;

describe('the comparison of two datasets', () => {
  const known = dataset(FOUNDED, shard('b:300 a:200'));

  it.each([
    ['goes on under the same id', 'b:400 a:200', 'contains'],
    ['has had two failovers', 'd:900 c:500 b:300 a:200', 'contains'],
    ['is an older state', 'b:250 a:200', 'lacks-writes'],
    ['was rolled back, and has taken more writes than it lost', 'c:9000 b:250 a:200', 'lacks-writes'],
    ['was rolled back to before a failover', 'c:9000 a:200', 'lacks-writes'],
    ['has forgotten the common history', 'c:9000 d:8000', 'unknown'],
  ])('judges a group that %s', (_title, histories, expected) => {
    expect(relation(dataset(FOUNDED, shard(histories)), known)).toBe(expected);
  });

  it('does not miss the heartbeats and unacknowledged writes that a failover has discarded', () => {
    const idle = dataset(FOUNDED, shard('b:300 a:200', { writesEnd: { replid: id('a'), end: 150 } }));
    expect(relation(dataset(FOUNDED, shard('c:400 b:280 a:200')), idle)).toBe('contains');
    expect(relation(dataset(FOUNDED, shard('c:400 a:150')), idle)).toBe('contains');
    expect(relation(dataset(FOUNDED, shard('c:400 a:149')), idle)).toBe('lacks-writes');
  });

  it('takes neither a new group nor a separated clone for the original, and gives them no role', () => {
    const separated = separatedLabel(FOUNDED, { dataset: id('1'), branch: id('2') });
    for (const label of [foundingLabel(id('e')), separated]) {
      const other = dataset(label, shard('c:900 b:300 a:200'));
      expect(relation(other, known)).toBe('unrelated');
      expect(isSameGroup(other, known)).toBe(false);
    }
    const unlabeled = dataset(null, ...known.shards);
    expect(relation(dataset(separated, shard('c:900 b:300')), unlabeled)).toBe('unknown');
    expect(relation(dataset(FOUNDED, shard('c:900 b:300')), unlabeled)).toBe('contains');
  });

  it('lets the positions decide after any number of accepted losses', () => {
    const label = labelAfterLoss(labelAfterLoss(FOUNDED, id('1')), id('2'));
    expect(relation(dataset(label, shard('d:900 c:500 b:300')), known)).toBe('contains');
    expect(relation(dataset(label, shard('d:900 c:500 b:299')), known)).toBe('lacks-writes');
  });

  it('says that a restore has replaced the writes before it, although the group keeps its roles', () => {
    const restored = labelAfterRestore(FOUNDED, id('1'), originOf(FOUNDED));
    for (const label of [restored, labelAfterLoss(restored, id('2'))]) {
      expect(relation(dataset(label, shard('b:900 a:200')), known)).toBe('lacks-writes');
      expect(isSameGroup(dataset(label), known)).toBe(true);
    }
  });

  describe('with shards', () => {
    const part = (text: string, first: number, last: number): ShardPosition =>
      shard(text, { slots: [[first, last]], durableGroup: id(text.at(-5) ?? '') });
    const before = [part('a:100', 0, 99), part('b:100', 100, 199)];

    it('needs the writes of each shard', () => {
      const after = (text: string): DatasetIdentity => dataset(FOUNDED, before[0], part(text, 100, 199));
      expect(relation(after('c:500 b:100'), dataset(FOUNDED, ...before))).toBe('contains');
      expect(relation(after('c:500 b:099'), dataset(FOUNDED, ...before))).toBe('lacks-writes');
      expect(relation(dataset(FOUNDED, before[0]), dataset(FOUNDED, ...before))).toBe('unknown');
    });

    it.each([
      ['moved slots', [part('a:200', 0, 49), part('b:200', 50, 199)]],
      ['a removed shard', [part('a:200', 0, 199)]],
    ])('trusts %s only on one branch of a group', (_title, after) => {
      expect(relation(dataset(FOUNDED, ...after), dataset(FOUNDED, ...before))).toBe('contains');
      expect(relation(dataset(labelAfterLoss(FOUNDED, id('1')), ...after), dataset(FOUNDED, ...before))).toBe(
        'unknown',
      );
      expect(relation(dataset(null, ...after), dataset(null, ...before))).toBe('unknown');
    });

    it('takes the latest branch that a master knows', () => {
      const label = labelAfterLoss(FOUNDED, id('1'));
      expect(joinShards([dataset(label, before[0]), dataset(FOUNDED, before[1])])).toEqual(
        dataset(label, ...before),
      );
    });
  });
});

describe('the identity in INFO', () => {
  const read = (fields: Record<string, string | number>): DatasetIdentity =>
    identityInInfo(
      infoFields(
        Object.entries(fields)
          .map(([name, value]) => `${name}:${value}\r\n`)
          .join(''),
      ),
    );
  const stock = {
    loading: 0,
    master_replid: id('a'),
    master_repl_offset: 99,
    repl_backlog_active: 1,
    db0: 'keys=5',
  };

  it('follows a stock server across a failover', () => {
    const promoted = { ...stock, master_replid: id('b'), master_replid2: id('a'), master_repl_offset: 500 };
    expect(relation(read({ ...promoted, second_repl_offset: 100 }), read(stock))).toBe('contains');
    expect(relation(read({ ...promoted, second_repl_offset: 99 }), read(stock))).toBe('lacks-writes');
  });

  it('is no evidence without ids, without a backlog, or during a load', () => {
    const uncounted = read({ ...stock, repl_backlog_active: 0 });
    expect(relation(uncounted, uncounted)).toBe('unknown');
    expect(relation(read({}), read({}))).toBe('unknown');
    expect(relation(read({ ...stock, loading: 1 }), read(stock))).toBe('unknown');
  });

  it('shows that a master which has restarted empty lacks the writes', () => {
    expect(relation(read({ loading: 0, master_replid: id('b'), master_repl_offset: 0 }), read(stock))).toBe(
      'lacks-writes',
    );
  });

  it('has the label and the position of a member', () => {
    const label = labelAfterLoss(FOUNDED, id('1'));
    const position = shard('b:300 a:200', { writesEnd: { replid: id('a'), end: 150 } });
    expect(read({ ...stock, ...datasetFields(label, position) })).toEqual(dataset(label, position));
  });

  it('gives a follower the histories before its own', () => {
    expect(positionInStream(shard('c:400 b:300 a:200'), id('b'), 249)).toEqual(shard('b:250 a:200'));
  });
});

describe('the comparison of two servers of durable groups', () => {
  const term = (number: number, group = 'a'): DatasetFacts => ({
    ...shard(`${number % 10}:100`),
    term: `${number}.${id('1')}@${id(group)}`,
  });

  it.each([
    ['an earlier term than an elected master', term(2), term(7), 'contains'],
    ['a later term than the master', term(7), term(2), 'lacks-writes'],
    ['an earlier term than a forced master', term(2), term(1_000_003), 'lacks-writes'],
    ['a forced term of its own', term(1_000_003), term(1_000_004), 'unknown'],
    ['the term of a forced master', { ...term(1_000_003), ...shard('e:200') }, term(1_000_003), 'contains'],
    ['another group', term(2), term(7, 'b'), 'unrelated'],
    ['a master without a group', term(2), shard('7:100'), 'unknown'],
  ])('judges a dataset with %s', (_title, known, master, expected) => {
    expect(compareServers(master, known).relation).toBe(expected);
  });
});
