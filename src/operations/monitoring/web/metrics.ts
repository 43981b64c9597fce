/** The metrics of a topology in the format of Prometheus. Those that redis_exporter has bear its names. */
import { Counter, Gauge, Registry } from 'prom-client';
import { fieldsOfValue, serverModeIn } from '../../../client/info.js';
import type { HttpResponse } from '../../../base/platform/http.js';
import { certificateExpiries } from '../model/certificate-expiry.js';
import { flagsOf } from '../model/sentinel-views.js';
import { FINDING_CODES, type ManagedMemberStatus, type Status } from '../model/status.js';
import { listedReplicas, numberIn, splitAddress } from '../../../client/printable-text.js';
import type { InstanceResponse, Readings } from '../reading/instance-responses.js';
import { respond } from './http-server.js';
import { CONSISTENCY_OUTCOMES } from '../model/consistency-check-results.js';

/** Fields of INFO whose metric is `redis_` and their own name. */
const SAME_NAMES = [
  ...[
    'uptime_in_seconds',
    'connected_clients',
    'blocked_clients',
    'connected_slaves',
    'master_repl_offset',
    'slave_priority',
  ],
  ...[
    'aof_enabled',
    'rdb_changes_since_last_save',
    'rdb_last_bgsave_status',
    'aof_last_write_status',
    'sentinel_masters',
  ],
  ...[
    'sentinel_tilt',
    'cluster_enabled',
    'cluster_state',
    'cluster_slots_assigned',
    'cluster_slots_ok',
    'cluster_slots_pfail',
  ],
  ...[
    'cluster_slots_fail',
    'cluster_known_nodes',
    'cluster_size',
    'cluster_current_epoch',
    'slave_repl_offset',
  ],
  ...['master_sync_in_progress', 'master_last_io_seconds_ago'],
];
const INFO_METRICS = Object.entries({
  ...Object.fromEntries(SAME_NAMES.map((name) => [name, name])),
  maxclients: 'max_clients',
  used_memory: 'memory_used_bytes',
  used_memory_rss: 'memory_used_rss_bytes',
  used_memory_peak: 'memory_used_peak_bytes',
  mem_fragmentation_ratio: 'mem_fragmentation_ratio',
  used_cpu_sys: 'cpu_sys_seconds_total',
  used_cpu_user: 'cpu_user_seconds_total',
  maxmemory: 'memory_max_bytes',
  loading: 'loading_dump_file',
  rdb_last_save_time: 'rdb_last_save_timestamp_seconds',
  repl_backlog_size: 'replication_backlog_bytes',
  master_link_status: 'master_link_up',
  sync_full: 'replica_resyncs_full',
  total_commands_processed: 'commands_processed_total',
  total_connections_received: 'connections_received_total',
  rejected_connections: 'rejected_connections_total',
  total_net_input_bytes: 'net_input_bytes_total',
  total_net_output_bytes: 'net_output_bytes_total',
  expired_keys: 'expired_keys_total',
  evicted_keys: 'evicted_keys_total',
  keyspace_hits: 'keyspace_hits_total',
  keyspace_misses: 'keyspace_misses_total',
});

/** The metrics that have the master's address as labels. */
const LINK_METRICS: ReadonlySet<string> = new Set([
  'master_link_up',
  'master_sync_in_progress',
  'master_last_io_seconds_ago',
  'slave_repl_offset',
]);

const FAULTS: readonly ManagedMemberStatus['state'][] = ['down', 'hanging', 'disk fails', 'load fails'];

export const EXPORTER_HELP = 'As in redis_exporter.';

type Labels = Record<string, string>;

interface Distribution {
  readonly type: 'histogram' | 'summary';
  /** The count up to each limit, or the value at each quantile. */
  readonly points: readonly (readonly [label: string, value: number])[];
  readonly sum: number;
  readonly count: number;
}

/** The values of one scrape. A name that ends with `_total` is a counter. */
export class Scrape {
  readonly registry = new Registry();
  private readonly distributions = new Map<string, string>();

  add(name: string, help: string, value: number | boolean | null, labels: Labels = {}): void {
    if (value === null) return;
    const options = { name, help, labelNames: Object.keys(labels), registers: [this.registry] };
    const known = this.registry.getSingleMetric(name);
    if (name.endsWith('_total'))
      ((known as Counter | undefined) ?? new Counter(options)).inc(labels, Math.max(0, Number(value)));
    else ((known as Gauge | undefined) ?? new Gauge(options)).set(labels, Number(value));
  }

  /** Adds metrics of redis_exporter for one server. */
  ofServer(addr: string): (name: string, value: number | boolean | null, labels?: Labels) => void {
    return (name, value, labels) => this.add(`redis_${name}`, EXPORTER_HELP, value, { addr, ...labels });
  }

  /**
   * Adds a histogram or summary directly, because prom-client accepts only single observations, and these are already counted. The labels
   * must be printable.
   */
  addDistribution(
    name: string,
    help: string,
    { type, points, sum, count }: Distribution,
    labels: Labels = {},
  ): void {
    const line = (suffix: string, value: number, further: Labels = {}): string => {
      const pairs = Object.entries({ ...labels, ...further }).map(
        ([key, text]) => `${key}=${JSON.stringify(text)}`,
      );
      return `${name}${suffix}${pairs.length === 0 ? '' : `{${pairs.join()}}`} ${value}\n`;
    };
    const lines = [
      this.distributions.get(name) ?? `# HELP ${name} ${help}\n# TYPE ${name} ${type}\n`,
      ...points.map(([at, value]) =>
        type === 'histogram' ? line('_bucket', value, { le: at }) : line('', value, { quantile: at }),
      ),
      line('_sum', sum),
      line('_count', count),
    ];
    this.distributions.set(name, lines.join(''));
  }

  async text(): Promise<string> {
    return [await this.registry.metrics(), ...this.distributions.values()].join('\n');
  }

  async response(): Promise<HttpResponse> {
    return respond(200, await this.text(), this.registry.contentType);
  }
}

/** @param isExported selects the servers with detailed metrics. All have `redis_up`, because a dead one cannot report itself. */
export function scrapeTopology(
  status: Status,
  readings: Readings,
  isExported: (address: string) => boolean = () => true,
): Scrape {
  const scrape = new Scrape();
  scrape.add(
    'vedette_health',
    '0 healthy, 1 at risk, 2 down.',
    ['healthy', 'at-risk', 'down'].indexOf(status.health),
  );
  for (const { name, verdict, voters, consistency } of status.groups) {
    scrape.add('vedette_master_up', 'The master accepts writes.', verdict.outage === null, { name });
    scrape.add('vedette_survives_one_failure', 'A failover would work now.', verdict.health === 'healthy', {
      name,
    });
    scrape.add('vedette_voters_working', 'The votes that a failover would get.', voters.working, { name });
    scrape.add('vedette_voters_needed', 'The votes that a failover needs.', voters.needed, { name });
    if (consistency === undefined) continue;
    scrape.add(
      'vedette_consistency',
      'The last consistency check: 0 all members agree, 1 some did not answer, 2 the data differ.',
      CONSISTENCY_OUTCOMES.indexOf(consistency.outcome),
      { name },
    );
    scrape.add('vedette_consistency_age_seconds', 'The age of that check.', consistency.ageMs / 1000, {
      name,
    });
  }
  if (status.backup !== undefined) {
    const ageSeconds = (status.backup.ageMs ?? Infinity) / 1000;
    scrape.add('vedette_backup_age_seconds', 'The age of the latest restore point.', ageSeconds);
  }
  for (const code of FINDING_CODES) {
    scrape.add(
      'vedette_findings',
      'The findings of vedette status.',
      status.findings.filter((finding) => finding.code === code).length,
      { code },
    );
  }
  const responding = new Set(
    status.members.flatMap(({ address, problem, observedMs }) =>
      problem === null && observedMs !== null ? address : [],
    ),
  );
  for (const { name: addr, state, addresses } of status.served ?? []) {
    const responds = addresses.every((address) => responding.has(address));
    const works = state === 'overloaded' || (responds && !FAULTS.includes(state));
    scrape.add(
      'vedette_member_up',
      'All components of the member respond, and its files are usable.',
      works,
      {
        addr,
      },
    );
  }
  for (const { overload, addresses } of status.served ?? []) {
    const [addr] = addresses;
    if (overload === undefined || addr === undefined) continue;
    const { cause, command, client } = overload;
    // Drop the client's port, because otherwise each connection would create a new series.
    const labels = { addr, cause, command, client: client.replace(/:[0-9]+( .*)?$/, '') };
    scrape.add('vedette_overloaded', 'The server is overloaded, mostly by this command.', 1, labels);
  }
  for (const { address: addr, lagBytes, observedMs } of status.members) {
    const response = readings.byAddress.get(addr)?.response ?? null;
    scrape.add('redis_up', 'The member answers.', responding.has(addr), { addr });
    const ageSeconds = observedMs === null ? null : Math.max(0, readings.timeMs - observedMs) / 1000;
    scrape.add('vedette_observation_age_seconds', 'The time since the instance was last asked.', ageSeconds, {
      addr,
    });
    scrape.add('vedette_replica_lag_bytes', 'The replication lag in bytes.', lagBytes, {
      addr,
    });
    if (response !== null && isExported(addr)) scrapeMember(scrape, addr, response, readings.timeMs);
  }
  return scrape;
}

function scrapeMember(
  scrape: Scrape,
  addr: string,
  { info, masters }: InstanceResponse,
  nowMs: number,
): void {
  const add = scrape.ofServer(addr);
  add('instance_info', 1, {
    role: info.get('role') ?? '',
    redis_version: info.get('redis_version') ?? '',
    redis_mode: serverModeIn(info) ?? '',
  });
  const followed = { master_host: info.get('master_host') ?? '', master_port: info.get('master_port') ?? '' };
  for (const [field, name] of INFO_METRICS) {
    if (!info.has(field)) continue;
    add(
      name,
      numberIn(info, field) ?? ['ok', 'up'].includes(info.get(field)!),
      LINK_METRICS.has(name) ? followed : {},
    );
  }
  for (const [db, value] of info) {
    if (!/^db\d+$/.test(db)) continue;
    add('db_keys', numberIn(fieldsOfValue(value), 'keys'), { db });
    add('db_keys_expiring', numberIn(fieldsOfValue(value), 'expires'), { db });
  }
  for (const [address, line] of listedReplicas(info)) {
    const { host, port } = splitAddress(address);
    const labels = { slave_ip: host, slave_port: String(port), slave_state: line.get('state') ?? '' };
    add('connected_slave_offset_bytes', numberIn(line, 'offset'), labels);
    add('connected_slave_lag_seconds', numberIn(line, 'lag'), labels);
  }
  for (const { name, master, fields, replicas, sentinels } of masters) {
    const labels = { master_name: name, master_address: master };
    const flags = flagsOf(fields);
    const status = flags.includes('o_down') ? 'odown' : flags.includes('s_down') ? 'sdown' : 'ok';
    add('sentinel_master_status', status === 'ok', { ...labels, master_status: status });
    add('sentinel_master_slaves', replicas.length, labels);
    add('sentinel_master_sentinels', sentinels.length + 1, labels);
  }
  for (const { use, leftMs } of certificateExpiries(info, nowMs)) {
    scrape.add(
      'vedette_certificate_expires_in_seconds',
      'The time until a certificate expires.',
      leftMs / 1000,
      { addr, use },
    );
  }
}
