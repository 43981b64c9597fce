/** What a server's INFO says about its dataset and its start. Every comparison of running servers begins here. Pure. */
import { countKeys, fieldsOfValue, type InfoFields } from '../../client/info.js';
import type { PreviousHistory } from '../ids-and-offsets.js';
import { historyOf, parseHistories, type HistoryEnd } from './histories.js';
import { LOADED_KINDS, type DatasetFacts } from './identity.js';

/** The field in which a guarded server describes its start. For other servers the same facts are inferred. */
export const START_FIELD = 'dataset_start';

export interface StartFacts {
  readonly loaded: NonNullable<DatasetFacts['loaded']>;
  /** An upper bound of the time since the server has loaded its data. */
  readonly ageMs: number;
  /** Whether the dataset may have changed since then. */
  readonly hasWritten: boolean;
  /** Whether this master has been a replica since then; null if its INFO cannot tell a promotion from a restart. */
  readonly isPromoted: boolean | null;
  /** This master replies LOADING until a replica confirms its data. */
  readonly isHeld: boolean;
}

export interface ServerFacts extends Omit<DatasetFacts, 'loaded'>, StartFacts {
  readonly runId: string;
  readonly histories: readonly PreviousHistory[];
  readonly keyCount: number;
  /** The keys without a time to live. Only a write changes their number. */
  readonly persistentKeyCount: number;
  /** The changes since the last save, and the number of saves. */
  readonly changes: { readonly count: number; readonly saves: number };
  readonly isMaster: boolean;
  readonly isLoading: boolean;
  /** The server runs Vedette with `data-loss-guards`, so it defends and saves its data itself. */
  readonly isGuarded: boolean;
}

export function formatStart({ loaded, ageMs, hasWritten, isPromoted, isHeld }: StartFacts): string {
  const flags = `written=${Number(hasWritten)},promoted=${Number(isPromoted)},held=${Number(isHeld)}`;
  return `loaded=${loaded},age_ms=${Math.ceil(ageMs)},${flags}`;
}

/** Missing and malformed fields are no evidence. */
export function serverFactsIn(info: InfoFields): ServerFacts {
  const histories = historiesIn(info);
  const keys = countKeys(info);
  const start = reportedStart(info) ?? inferredStart(info, keys.total);
  return {
    ...start,
    runId: info.get('run_id') ?? '',
    histories,
    writesEnd: writesEndIn(info, histories),
    slots: null,
    keyCount: keys.total,
    persistentKeyCount: keys.persistent,
    changes: { count: Number(info.get('rdb_changes_since_last_save')), saves: Number(info.get('rdb_saves')) },
    isMaster: info.get('role') === 'master',
    isLoading: info.get('loading') === '1' && !start.isHeld,
    isGuarded: info.get('data_loss_guards') === 'yes',
  };
}

function reportedStart(info: InfoFields): StartFacts | null {
  const fields = fieldsOfValue(info.get(START_FIELD) ?? '');
  const loaded = LOADED_KINDS.find((kind) => kind === fields.get('loaded'));
  if (loaded === undefined) return null;
  return {
    loaded,
    ageMs: Number(fields.get('age_ms')),
    hasWritten: fields.get('written') !== '0',
    isPromoted: fields.get('promoted') !== '0',
    isHeld: fields.get('held') === '1',
  };
}

function inferredStart(info: InfoFields, keyCount: number): StartFacts {
  return {
    loaded: inferLoaded(info, keyCount),
    // The uptime is in whole seconds.
    ageMs: 1000 * (Number(info.get('uptime_in_seconds') ?? Infinity) + 1),
    hasWritten: info.get('rdb_changes_since_last_save') !== '0' || info.get('rdb_saves') !== '0',
    isPromoted: null,
    isHeld: false,
  };
}

function inferLoaded(info: InfoFields, keyCount: number): StartFacts['loaded'] {
  if (info.get('aof_enabled') === '1') {
    const [baseBytes, aofBytes] = [Number(info.get('aof_base_size')), Number(info.get('aof_current_size'))];
    // The size of the base is 0 in the process that has created the AOF. Without an RDB preamble it stays 0 after a restart.
    const isNew = baseBytes === 0 && aofBytes <= Number(info.get('total_net_input_bytes'));
    return isNew || (keyCount === 0 && aofBytes <= baseBytes) ? 'nothing' : 'log';
  }
  // Before Redis 7 this field is missing, and a master ignores the replication id of its snapshot.
  const loadedKeys = info.get('rdb_last_load_keys_loaded');
  if (loadedKeys === undefined) return keyCount === 0 ? 'nothing' : 'unknown';
  return loadedKeys === '0' ? 'nothing' : 'snapshot';
}

/** The current one is first. Stock servers show at most two. */
function historiesIn(info: InfoFields): PreviousHistory[] {
  const listed = parseHistories(info.get('dataset_histories') ?? '');
  const present = historyOf(info.get('master_replid'), Number(info.get('master_repl_offset')) + 1);
  if (listed.length > 0 || present.length === 0) return listed;
  const former = historyOf(info.get('master_replid2'), Number(info.get('second_repl_offset')));
  return [...present, ...former, ...parseHistories(info.get('repl_earlier_histories') ?? '')];
}

/** Without a backlog the offsets do not count a master's writes. */
function writesEndIn(info: InfoFields, histories: readonly HistoryEnd[]): HistoryEnd | null {
  const reported = info.get('dataset_writes_end');
  if (reported !== undefined) return parseHistories(reported).at(0) ?? null;
  const isCounted = info.get('repl_backlog_active') === '1' || info.get('role') === 'slave';
  return isCounted ? (histories.at(0) ?? null) : null;
}
