/**
 * The fields of INFO that a server in durable mode adds: its state, its part in the group, and how much of the group's
 * history it has. docs/sentinel.md#durable-mode explains durable groups.
 */
import type { DurableReplicaInfo } from '../../failover/replica-ranking.js';
import { parseTerm } from '../../failover/durable/term.js';
import { parsePort } from './address.js';

export interface ListedReplica {
  readonly host: string;
  readonly port: number;
}

/**
 * `leading`: a master that acknowledges writes. `standing`: a candidate in an election. `not-leading`: a master that has been replaced, or
 * has lost its members. `following`: a replica with a link to its master. `apart`: a replica without one.
 */
export type DurableState = 'leading' | 'standing' | 'not-leading' | 'following' | 'apart';

const STATES: readonly string[] = ['leading', 'standing', 'not-leading', 'following', 'apart'];

export interface DurableReport extends DurableReplicaInfo {
  readonly state: DurableState;
  /** The id of the server's group; empty if it is in none. */
  readonly group: string;
  /** How many replicas must have a write before it is acknowledged. */
  readonly acknowledgements: number;
  /** The acknowledgements in the group's record, while the server's setting differs. */
  readonly recordedAcknowledgements?: number;
  /** The number of the latest term in which the server follows a master or leads. */
  readonly term: number;
  /** How many members the group has; 0 if the server does not know. */
  readonly members: number;
  /** The members without the master, by the last record that the server has, and the replicas that wait for it to lead. */
  readonly replicas: readonly ListedReplica[];
  /** How many members must respond before one of them may become master. */
  readonly votesNeeded: number;
  /** Why the server last refused to become master; empty if it did not. */
  readonly refusal: string;
}

/** Null for a server that is not in durable mode, which has no such fields. */
export function parseDurableReport(fields: ReadonlyMap<string, string>): DurableReport | null {
  const state = fields.get('durable_state');
  if (state === undefined || !isState(state)) return null;
  return {
    state,
    group: fields.get('durable_group') ?? '',
    acknowledgements: count(fields.get('min_replicas_to_acknowledge')),
    recordedAcknowledgements: optionalCount(fields.get('durable_recorded_acknowledgements')),
    term: count(fields.get('durable_term')),
    isMember: fields.get('durable_is_member') === '1',
    hasDiskProblem: fields.get('durable_disk_problem') === '1',
    // No election counts the data of a server that is in no group.
    historyTerm:
      fields.get('durable_group') === '' ? null : parseTerm(fields.get('durable_history_term') ?? ''),
    historyOffset: optionalCount(fields.get('durable_history_offset')),
    members: count(fields.get('durable_members')),
    replicas: ['durable_replicas', 'durable_replicas_waiting']
      .flatMap((name) => fields.get(name)?.split(',') ?? [])
      .flatMap(parseMember),
    votesNeeded: count(fields.get('durable_answers_needed')),
    refusal: fields.get('durable_refusal') ?? '',
  };
}

/**
 * Whether a server's group has enough members to acknowledge writes. Servers that have come back empty found a group of their own. It stays
 * smaller than that, unless more of them have lost their data than the first group survives.
 */
export function isFormed(report: DurableReport | null): boolean {
  return report !== null && report.members > (report.recordedAcknowledgements ?? report.acknowledgements);
}

/** Whether a server has none of the writes that another server's group has acknowledged, and no acknowledged writes of its own. */
export function isStrangerTo(report: DurableReport | null, other: DurableReport | null): boolean {
  return report !== null && report.group !== other?.group && !isFormed(report) && isFormed(other);
}

function isState(text: string): text is DurableState {
  return STATES.includes(text);
}

/** `host:port`. An IPv6 address has more colons. */
function parseMember(text: string): ListedReplica[] {
  const colon = text.lastIndexOf(':');
  const host = text.slice(0, Math.max(colon, 0));
  const port = parsePort(text.slice(colon + 1));
  return host === '' || port === null ? [] : [{ host, port }];
}

function optionalCount(text: string | undefined): number | undefined {
  return text === undefined ? undefined : count(text);
}

function count(text: string | undefined): number {
  return text !== undefined && /^[0-9]{1,16}$/.test(text) ? Number(text) : 0;
}
