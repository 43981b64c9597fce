/**
 * The fields of an INFO reply that a sentinel uses.
 *
 * The text comes from a peer, so missing and malformed fields become null.
 */
import { fieldsOfValue, infoFields } from '../../client/info.js';
import { serverFactsIn, type ServerFacts } from '../../replication/dataset/server-facts.js';
import { parsePort } from './address.js';
import { parseDurableReport, type DurableReport, type ListedReplica } from './durable-mode-info.js';

interface ConnectedReplica extends ListedReplica {
  /** The replica has synchronized with this server. */
  readonly isOnline: boolean;
}

export interface InfoReport {
  /** `redis_version`; empty if unknown. */
  readonly version: string;
  readonly runId: string | null;
  readonly role: 'master' | 'replica' | null;
  /** The server runs FAILOVER. */
  readonly isSwitchingOver: boolean;
  readonly replicas: readonly ConnectedReplica[];
  readonly masterHost: string | null;
  readonly masterPort: number | null;
  readonly masterLinkUp: boolean | null;
  /** The replica is receiving a snapshot, so it has a connection although its link is not up. */
  readonly isSynchronizing: boolean;
  /** How long the link to the master has been down: 0 if INFO does not say so, negative if it never was up. */
  readonly masterLinkDownMs: number;
  readonly priority: number | null;
  /** The replication offset: of a replica, what it has processed; of a master, what it has produced. */
  readonly offset: bigint | null;
  readonly announced: boolean | null;
  /** This replica keeps its data, because its master has come back without them. */
  readonly refusesMaster: boolean;
  /** The replica has never had the dataset of its master, and must not be promoted. */
  readonly isUnsynchronized: boolean;
  readonly dataset: ServerFacts;
  /** `availability-zone`; empty if the server has none. */
  readonly zone: string;
  /** Null if the server is not in durable mode. */
  readonly durable: DurableReport | null;
}

export function parseInfo(text: string): InfoReport {
  const fields = infoFields(text);
  const replicas = [...fields].flatMap(([name, value]) =>
    /^slave[0-9]+$/.test(name) ? (parseListedReplica(value) ?? []) : [],
  );
  const role = parseRole(fields.get('role'));
  return {
    version: fields.get('redis_version') ?? '',
    runId: fields.get('run_id') ?? null,
    role,
    isSwitchingOver: (fields.get('master_failover_state') ?? 'no-failover') !== 'no-failover',
    replicas,
    masterHost: fields.get('master_host') ?? null,
    masterPort: parsePort(fields.get('master_port') ?? ''),
    masterLinkUp: parseWord(fields.get('master_link_status'), 'up'),
    isSynchronizing: fields.get('master_sync_in_progress') === '1',
    masterLinkDownMs: (parseNumber(fields.get('master_link_down_since_seconds')) ?? 0) * 1000,
    priority: parseNumber(fields.get('slave_priority')),
    offset: parseOffset(fields.get(role === 'master' ? 'master_repl_offset' : 'slave_repl_offset')),
    announced: parseWord(fields.get('replica_announced'), '1'),
    refusesMaster: fields.get('empty_master') === 'refused',
    isUnsynchronized: fields.get('replica_dataset') === 'unsynchronised',
    dataset: serverFactsIn(fields),
    zone: fields.get('availability_zone') ?? '',
    durable: parseDurableReport(fields),
  };
}

/** `ip=1.2.3.4,port=6379,...`, or `1.2.3.4,6379,online` from old servers. */
function parseListedReplica(value: string): ConnectedReplica | null {
  const parts = value.split(',');
  const named = fieldsOfValue(value);
  const host = named.get('ip') ?? parts[0];
  const port = parsePort(named.get('port') ?? parts[1] ?? '');
  return host === '' || port === null
    ? null
    : { host, port, isOnline: (named.get('state') ?? parts[2]) === 'online' };
}

function parseRole(value: string | undefined): InfoReport['role'] {
  if (value === 'master') return 'master';
  return value === 'slave' ? 'replica' : null;
}

function parseWord(value: string | undefined, yes: string): boolean | null {
  return value === undefined ? null : value === yes;
}

function parseNumber(value: string | undefined): number | null {
  return value !== undefined && /^-?[0-9]{1,15}$/.test(value) ? Number(value) : null;
}

function parseOffset(value: string | undefined): bigint | null {
  return value !== undefined && /^[0-9]{1,19}$/.test(value) ? BigInt(value) : null;
}
