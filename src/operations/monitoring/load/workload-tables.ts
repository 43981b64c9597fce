/** The texts and tables for the load, which the terminal and the dashboard share. Pure. */
import { enumerated, formatBytes, formatDuration } from '../../../base/text/format.js';
import type { LargestKeys, Load, Memory, SlowCommand, Latencies } from './workload-model.js';

export interface Table {
  /** The first column is the `subject`. It has the text of clients, which may be long. */
  readonly columns: readonly (readonly [title: string, kind: 'subject' | 'text' | 'number'])[];
  /** The rows. Their weights set the lengths of bars. */
  readonly rows: readonly { readonly cells: readonly string[]; readonly weight: number }[];
}

export function commandTable({ commands }: Load): Table {
  return {
    columns: [
      ['Command', 'subject'],
      ['Calls/s', 'number'],
      ['Avg', 'number'],
      ['Busy', 'number'],
    ],
    rows: commands.map(({ name, callsPerSecond, busyShare }) => ({
      cells: [
        name.toUpperCase().replace('|', ' '),
        formatCount(callsPerSecond),
        formatShortTime((busyShare * 1000) / callsPerSecond),
        formatShare(busyShare),
      ],
      weight: busyShare,
    })),
  };
}

export function clientTable({ clients }: Load): Table {
  return {
    columns: [
      ['Client', 'subject'],
      ['Open', 'number'],
      ['Calls/s', 'number'],
      ['Busy', 'number'],
    ],
    rows: clients.map(({ host, name, user, connections, callsPerSecond, busyShare }) => ({
      cells: [
        host === '*'
          ? 'all others'
          : `${name === '' ? '' : `${name} at `}${host}${user === 'default' ? '' : ` as ${user}`}`,
        formatCount(connections),
        formatCount(callsPerSecond),
        formatShare(busyShare),
      ],
      weight: busyShare,
    })),
  };
}

export function slowTable({ slowLog, timeMs }: Load): Table {
  return {
    columns: [
      ['Slow command', 'subject'],
      ['Took', 'number'],
      ['Ago', 'number'],
      ['Client', 'text'],
      ['Server', 'text'],
    ],
    rows: slowLog.map((entry) => ({
      cells: [
        commandText(entry),
        formatShortTime(entry.durationMs),
        formatDuration(Math.max(1, Math.floor((timeMs - entry.timeMs) / 1000)) * 1000),
        entry.clientName || entry.clientAddress,
        entry.server,
      ],
      weight: entry.durationMs,
    })),
  };
}

export function keyTable({ keys }: LargestKeys): Table {
  return {
    columns: [
      ['Key', 'subject'],
      ['Type', 'text'],
      ['DB', 'number'],
      ['Size', 'number'],
    ],
    rows: keys.map(({ key, type, database, bytes }) => ({
      cells: [quoted(key), type, String(database), formatBytes(bytes)],
      weight: bytes,
    })),
  };
}

export function searchText({ isRunning, scannedKeys, totalKeys, servers, problems }: LargestKeys): string {
  const progress = isRunning ? ` of about ${formatCount(totalKeys)}` : '';
  const text = `Keys searched at ${enumerated(servers)}: ${formatCount(scannedKeys)}${progress}.`;
  return [...(servers.length === 0 ? [] : [text]), ...problems].join(' ');
}

export function memoryText({ usedBytes, limitBytes }: Memory): string {
  if (limitBytes === null) return `${formatBytes(usedBytes)}, without a limit`;
  return `${formatBytes(usedBytes)} of ${formatBytes(limitBytes)} (${formatShare(usedBytes / limitBytes)})`;
}

export function evictionText({ keys, policy, limitBytes, evictedKeys, evictionsPerSecond }: Memory): string {
  const count = `${formatCount(keys)} ${keys === 1 ? 'key' : 'keys'}.`;
  if (limitBytes === null) return count;
  if (policy === 'noeviction') return `${count} With noeviction, writes fail at maxmemory.`;
  return `${count} Evicted by ${policy}: ${formatCount(evictionsPerSecond)} per second, ${formatCount(evictedKeys)} in total.`;
}

export function latencyText(waits: Latencies): string {
  const total = waits.buckets.reduce((sum, { commands }) => sum + commands, 0);
  if (total === 0) return 'The proxies have had no traffic.';
  const [half, p99, all] = [0.5, 0.99, 1].map((share) => {
    let seen = 0;
    return bucketText(
      waits,
      waits.buckets.findIndex(({ commands }) => (seen += commands) >= total * share),
    );
  });
  return `50% ${half}, 99% ${p99}, ${all.startsWith('over') ? 'some' : 'all'} ${all}.`;
}

export function bucketText({ buckets }: Latencies, index: number): string {
  const { upToMs } = buckets[index];
  return upToMs === null
    ? `over ${formatShortTime(buckets[index - 1].upToMs!)}`
    : `within ${formatShortTime(upToMs)}`;
}

export function formatShortTime(ms: number): string {
  if (ms < 1) return `${formatCount(ms * 1000)} µs`;
  return ms < 10 ? `${formatCount(ms)} ms` : formatDuration(ms);
}

/** Formats a count, such as `2.5` or `12,345`. */
export function formatCount(count: number): string {
  if (count < 10) return String(Math.round(count * 10) / 10);
  return String(Math.round(count)).replace(/\B(?=(\d{3})+$)/g, ',');
}

function formatShare(share: number): string {
  return share > 0 && share < 0.001 ? '<0.1%' : `${formatCount(share * 100)}%`;
}

function commandText({ words }: SlowCommand): string {
  return words.map((word, index) => (index === 0 ? word.toUpperCase() : quoted(word))).join(' ');
}

function quoted(word: string): string {
  return /^[^\s"]+$/.test(word) ? word : `"${word.replaceAll('"', '\\"')}"`;
}
