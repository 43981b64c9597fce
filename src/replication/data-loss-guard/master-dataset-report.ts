/** What a replica learns about its master's dataset before PSYNC, and its wire format. Pure. */
import * as v from 'valibot';
import { countKeys, type InfoFields, type KeyCounts } from '../../client/info.js';
import { decodeJson, flagShape } from '../../failover/durable/json-schemas.js';
import { formatHistories, historiesInInfo, parseHistories } from '../dataset/histories.js';
import type { PreviousHistory } from '../ids-and-offsets.js';

export interface MasterProcess {
  readonly runId: string;
  readonly uptimeMs: number;
  /** False for a replica that passes the stream on. */
  readonly isMaster: boolean;
  /** The master was promoted: it started as a replica. Null if INFO cannot distinguish a promotion from a restart. */
  readonly isPromoted: boolean | null;
  /** The master's dataset may come from an AOF, in which stock servers keep no replication id. */
  readonly hasLoadedLog: boolean;
  readonly hasStartedEmpty: boolean;
  /** The master's dataset has changed since its start. */
  readonly hasChanges: boolean;
  readonly keys: KeyCounts;
}

export interface MasterReport {
  /** The master's current replication history, then those from which it has branched off. */
  readonly histories: readonly PreviousHistory[];
  /** Null if the master has reported nothing but its reply to PSYNC. */
  readonly process: MasterProcess | null;
}

/** The reply to REPLCONF DATASET-ORIGIN. */
export function formatReport(histories: readonly PreviousHistory[], process: MasterProcess): string {
  const { keys, ...facts } = process;
  return JSON.stringify({ histories: formatHistories(histories), ...facts, ...keys });
}

const reportShape = v.object({
  histories: v.pipe(v.string(), v.transform(parseHistories), v.nonEmpty()),
  runId: v.string(),
  uptimeMs: v.number(),
  isMaster: flagShape,
  isPromoted: flagShape,
  hasLoadedLog: flagShape,
  hasStartedEmpty: flagShape,
  hasChanges: flagShape,
  total: v.number(),
  persistent: v.number(),
});

export function parseReport(text: string): MasterReport | null {
  const fields = decodeJson(text, reportShape);
  if (fields === null) return null;
  const { histories, total, persistent, ...facts } = fields;
  return { histories, process: { keys: { total, persistent }, ...facts } };
}

/** The report of a stock server. Null if its INFO lacks the fields. */
export function reportInInfo(info: InfoFields): MasterReport | null {
  const number = (name: string): number => Number(info.get(name));
  const histories = historiesInInfo(info);
  const runId = info.get('run_id');
  if (histories.length === 0 || runId === undefined) return null;
  const keys = countKeys(info);
  const hasLog = number('aof_enabled') === 1;
  // An AOF with commands that leave no keys shows that they were deleted.
  const hasStartedEmpty = hasLog
    ? keys.total === 0 && number('aof_current_size') <= number('aof_base_size')
    : number('rdb_last_load_keys_loaded') === 0;
  return {
    histories,
    process: {
      runId,
      uptimeMs: number('uptime_in_seconds') * 1000,
      isMaster: info.get('role') === 'master',
      isPromoted: null,
      hasLoadedLog: hasLog && !hasStartedEmpty,
      hasStartedEmpty,
      hasChanges: number('rdb_changes_since_last_save') > 0 || number('rdb_saves') > 0,
      keys,
    },
  };
}

/** What a replica reports about itself when it requests the master's report. */
export interface ReportQuery {
  readonly replid: string;
  readonly offset: number;
  readonly runId: string;
  /** Null from release 0.6.0, which cannot read a report. */
  readonly isRefusing: boolean | null;
}

export function formatReportQuery({ replid, offset, runId, isRefusing }: ReportQuery): string {
  return `${replid}:${offset}:${runId}:${isRefusing === true ? 'refusing' : 'asking'}`;
}

export function parseReportQuery(text: string): ReportQuery {
  const [replid = '', offset = '', runId = '', state = ''] = text.split(':');
  return { replid, offset: Number(offset), runId, isRefusing: state === '' ? null : state === 'refusing' };
}
