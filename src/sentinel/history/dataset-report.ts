/** What INFO says about a server's process and dataset. Stock servers report all of this, except `ancestors` and `isGuarded`. */
import { countKeys, type KeyCounts } from '../../client/info.js';
import { NO_REPLICATION_ID } from '../../replication/ids-and-offsets.js';
import { parseHistories } from '../../replication/dataset/histories.js';

export interface DatasetReport {
  readonly runId: string;
  readonly isMaster: boolean;
  readonly uptimeMs: number;
  /** The path of the server's configuration file, which stays the same after a restart. */
  readonly configFile: string;
  /** The replication ids of the dataset: the current one, then the one that it continues. Empty before Redis 4. */
  readonly ids: readonly string[];
  readonly offset: number;
  /** The last offset that the dataset shares with the history of its second id. */
  readonly forkOffset: number;
  /** The histories before that, with the last shared offset, the latest first. Only Vedette remembers them. */
  readonly ancestors: readonly { readonly id: string; readonly offset: number }[];
  readonly keys: KeyCounts;
  readonly hasAof: boolean;
  /** The process has loaded no key at its start. False if INFO does not say so. */
  readonly hasStartedEmpty: boolean;
  /** Nothing was written since the process started. False if INFO does not say so. */
  readonly isUnchanged: boolean;
  readonly commandCount: number;
  readonly isLoading: boolean;
  /** The server runs Vedette with `data-loss-guards` on, so it does not discard the only copy of data by itself. */
  readonly isGuarded: boolean;
}

export function parseDatasetReport(fields: ReadonlyMap<string, string>): DatasetReport {
  const number = (name: string): number => countIn(fields.get(name));
  const hasAof = fields.get('aof_enabled') === '1';
  return {
    runId: fields.get('run_id') ?? '',
    isMaster: fields.get('role') === 'master',
    uptimeMs: 1000 * number('uptime_in_seconds'),
    configFile: fields.get('config_file') ?? '',
    ids: [fields.get('master_replid'), fields.get('master_replid2')].filter(
      (id): id is string => id !== undefined && id !== NO_REPLICATION_ID,
    ),
    offset: Math.max(number('master_repl_offset'), number('slave_repl_offset')),
    forkOffset: number('second_repl_offset') - 1,
    ancestors: parseHistories(fields.get('repl_earlier_histories') ?? '').map(({ replid, end }) => ({
      id: replid,
      offset: end - 1,
    })),
    keys: countKeys(fields),
    hasAof,
    hasStartedEmpty: !hasAof && fields.get('rdb_last_load_keys_loaded') === '0',
    isUnchanged: fields.get('rdb_changes_since_last_save') === '0' && fields.get('rdb_saves') === '0',
    commandCount: number('total_commands_processed'),
    isLoading: fields.get('loading') === '1',
    isGuarded: fields.get('data_loss_guards') === 'yes',
  };
}

/** 0 for a missing, negative or malformed number. */
function countIn(text: string | undefined): number {
  return text !== undefined && /^[0-9]{1,16}$/.test(text) ? Number(text) : 0;
}
