/** Turns samples into rates. A server that has restarted, changed its role or reset its counters counts from then on. Pure. */
import { keyCountIn } from '../../../client/info.js';
import { LATENCY_BUCKETS_MS } from '../../../proxy/latencies.js';
import { numberIn } from '../../../client/printable-text.js';
import type { Load, Memory, Latencies, Work } from './workload-model.js';
import { commandsIn, type Counts, type Sample, type ServerSample } from './counter-sample.js';

const MAX_ROWS = 20;

interface Period {
  readonly from: ServerSample;
  readonly to: ServerSample;
}

/** @param samples the oldest first */
export function ratesOf(
  samples: readonly Sample[],
): Pick<Load, 'periodMs' | 'commands' | 'clients' | 'waits' | 'memory'> {
  const latest = samples.at(-1)!;
  const all = samples.flatMap(({ servers }) => servers);
  const periods = latest.servers.map((to) => ({ to, from: all.find((from) => continues(from, to))! }));
  const ofMasters = periods.filter(({ to }) => to.info.get('role') === 'master');
  return {
    periodMs: Math.round(latest.atMs - samples[0].atMs),
    commands: busiest(ofMasters, ({ info }) => commandsIn(info)).map(({ rows, work }) => ({
      name: rows[0].name,
      ...work,
    })),
    clients: busiest(periods, ({ clients }) => clients).map(({ rows, work }) => {
      const [{ host, name, user }] = rows;
      return { host, name, user, connections: rows.reduce((sum, row) => sum + row.connections, 0), ...work };
    }),
    waits: latenciesIn(samples),
    memory: ofMasters.map(memoryOf),
  };
}

function continues(from: ServerSample, to: ServerSample): boolean {
  const commands = ({ info }: ServerSample): number => numberIn(info, 'total_commands_processed') ?? 0;
  return (
    from.name === to.name &&
    ['run_id', 'role'].every((field) => from.info.get(field) === to.info.get(field)) &&
    commands(from) <= commands(to)
  );
}

function perSecond({ from, to }: Period, before: number, after: number): number {
  return to.atMs > from.atMs ? (growth(before, after) * 1000) / (to.atMs - from.atMs) : 0;
}

/** A counter that has fallen was reset. */
function growth(before: number, after: number): number {
  return after < before ? after : after - before;
}

function busiest<Row extends Counts>(
  periods: readonly Period[],
  rowsOf: (sample: ServerSample) => ReadonlyMap<string, Row> | null,
): { rows: Row[]; work: Work }[] {
  const sums = new Map<string, { rows: Row[]; work: { callsPerSecond: number; busyShare: number } }>();
  for (const period of periods) {
    const earlier = rowsOf(period.from);
    if (earlier === null) continue;
    for (const [key, row] of rowsOf(period.to) ?? []) {
      const { calls = 0, microseconds = 0 } = earlier.get(key) ?? {};
      const sum = sums.get(key) ?? { rows: [], work: { callsPerSecond: 0, busyShare: 0 } };
      sum.rows.push(row);
      sum.work.callsPerSecond += perSecond(period, calls, row.calls);
      sum.work.busyShare += perSecond(period, microseconds, row.microseconds) / 1e6;
      sums.set(key, sum);
    }
  }
  return [...sums.values()]
    .filter(({ work }) => work.callsPerSecond > 0)
    .sort(({ work: a }, { work: b }) => b.busyShare - a.busyShare || b.callsPerSecond - a.callsPerSecond)
    .slice(0, MAX_ROWS);
}

function latenciesIn(samples: readonly Sample[]): Latencies | null {
  const { waits } = samples.at(-1)!;
  if (waits.length === 0) return null;
  const first = new Map(
    samples.toReversed().flatMap((each) => each.waits.map(({ id, counts }) => [id, counts])),
  );
  const buckets = [...LATENCY_BUCKETS_MS, null].map((upToMs, index) => ({
    upToMs,
    commands: waits.reduce(
      (sum, { id, counts }) => sum + Math.max(0, counts[index] - first.get(id)![index]),
      0,
    ),
  }));
  return { proxies: waits.length, buckets };
}

function memoryOf(period: Period): Memory {
  const { name, info } = period.to;
  const figure = (field: string): number => numberIn(info, field) ?? 0;
  const evictedKeys = figure('evicted_keys');
  return {
    server: name,
    usedBytes: Math.max(0, figure('used_memory') - figure('mem_not_counted_for_evict')),
    limitBytes: figure('maxmemory') || null,
    policy: info.get('maxmemory_policy') ?? '',
    keys: keyCountIn(info),
    evictedKeys,
    evictionsPerSecond: perSecond(period, numberIn(period.from.info, 'evicted_keys') ?? 0, evictedKeys),
  };
}
