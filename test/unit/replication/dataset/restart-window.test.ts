/** What counts as a loss by a restart, from the INFO of stock servers. */
import { describe, expect, test } from 'vitest';
import {
  isReplaceable,
  lossByRestart,
  withEarlierReport,
} from '../../../../src/replication/dataset/restart-window.js';
import { serverFactsIn, type ServerFacts } from '../../../../src/replication/dataset/server-facts.js';

type Fields = Record<string, string | number | undefined>;

const id = (digit: string): string => digit.repeat(40);

/** By default a master of Redis 8 that has just started without files. */
function server(fields: Fields = {}): ServerFacts {
  const all: Fields = {
    run_id: id('1'),
    role: 'master',
    uptime_in_seconds: 0,
    master_replid: id('b'),
    master_repl_offset: 0,
    rdb_changes_since_last_save: 0,
    rdb_saves: 0,
    rdb_last_load_keys_loaded: 0,
    total_net_input_bytes: 200,
    ...fields,
  };
  const present = Object.entries(all).filter(([, value]) => value !== undefined);
  return serverFactsIn(new Map(present.map(([name, value]) => [name, String(value)])));
}

const KEYS = { db0: 'keys=5,expires=0' };
const WRITTEN = { ...KEYS, rdb_changes_since_last_save: 1 };
const SNAPSHOT = { ...KEYS, rdb_last_load_keys_loaded: 5 };
const at = (offset: number, replid = 'a'): Fields => ({
  master_replid2: id(replid),
  second_repl_offset: offset + 1,
});
const aof = (base: number, size: number): Fields => ({
  aof_enabled: 1,
  aof_base_size: base,
  aof_current_size: size,
});
const COPY = {
  ...server({ ...KEYS, role: 'slave', master_replid: id('a'), master_repl_offset: 500 }),
  runId: id('0'),
  wasStreaming: true,
};

describe('a restarted master', () => {
  test.each([
    ['is empty', {}],
    ['has started empty, and has new keys', WRITTEN],
    ['has created its AOF, and has new keys', { ...WRITTEN, ...aof(0, 50) }],
    ['has loaded an empty AOF', aof(88, 88)],
    ['has an older snapshot', { ...SNAPSHOT, ...at(499) }],
    ['has a snapshot from before its replicas', SNAPSHOT],
  ])('has lost data if it %s', (_, fields) => {
    expect(lossByRestart(server(fields), COPY)).not.toBeNull();
  });

  test.each([
    ['has the last snapshot', { ...SNAPSHOT, ...at(500) }],
    ['has a snapshot of a history that the replica does not know', { ...SNAPSHOT, ...at(900, 'c') }],
    ['has loaded an AOF', { ...WRITTEN, ...aof(88, 5000) }],
    ['has loaded an AOF without a preamble', { ...WRITTEN, ...aof(0, 5000) }],
    ['has loaded an AOF that deletes all keys', aof(88, 5000)],
    ['is too old to say what it has loaded', { ...KEYS, rdb_last_load_keys_loaded: undefined }],
    ['is still loading', { loading: 1 }],
    ['is the same process with a new id', { run_id: id('0') }],
    ['may have been promoted long ago', { ...WRITTEN, ...at(499), uptime_in_seconds: 60 }],
  ])('is not known to have lost data if it %s', (_, fields) => {
    expect(lossByRestart(server(fields), COPY)).toBeNull();
  });

  test('has lost nothing that a server without keys, or one promoted from it, has', () => {
    expect(lossByRestart(server(), { ...COPY, keyCount: 0 })).toBeNull();
    const promoted = server({
      ...WRITTEN,
      master_replid: id('c'),
      master_repl_offset: 9,
      repl_backlog_active: 1,
      ...at(0, 'b'),
    });
    expect(lossByRestart(server(), promoted)).toBeNull();
  });

  test.each([
    [WRITTEN, 8, true],
    [WRITTEN, 9, false],
    [SNAPSHOT, 3600, true],
  ])('with %j and an uptime of %i s is replaceable: %s', (fields, uptime, expected) => {
    expect(isReplaceable(server({ ...fields, uptime_in_seconds: uptime }))).toBe(expected);
  });

  test('has its window after a long load', () => {
    const loaded = server({ ...WRITTEN, uptime_in_seconds: 61 });
    expect(
      isReplaceable(withEarlierReport(loaded, server({ loading: 1, uptime_in_seconds: 60 }), 1000)),
    ).toBe(true);
  });
});

test('data without a history, as from a stock AOF, may be from a young master that has keys', () => {
  const fromAof = { ...server({ ...KEYS, role: 'slave', master_replid: id('a') }), runId: undefined };
  expect(lossByRestart(server(WRITTEN), fromAof)).toBeNull();
  expect(lossByRestart(server(), fromAof)).toContain('it is empty');
  expect(lossByRestart(server(WRITTEN), { ...COPY, runId: undefined })).toContain('started without data');
});
