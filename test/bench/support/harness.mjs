/** The parts that all benchmarks share: options, servers, CPU time, rounds and tables. Figures of processes need Linux. */
import { execFile } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { parseArgs, promisify } from 'node:util';
import { createNodePlatform } from '../../../dist/base/platform/node/index.js';
import { MemberPool } from '../../../dist/apps/topologies/member-pool.js';
import { waitUntil } from '../../../dist/apps/topologies/wait.js';

export const platform = createNodePlatform();
export const run = (program, ...args) => promisify(execFile)(program, args.map(String), { maxBuffer: 1e9 });
/** Includes the time to load a large file. */
const LIMIT_MS = 300_000;

/**
 * Reads the command line. Each option gets the type of its default: a flag, a text, a number, or a list with commas between
 * its parts. The other words are `positionals`.
 */
export function readOptions(defaults) {
  const typeOf = (value) => ({ type: typeof value === 'boolean' ? 'boolean' : 'string' });
  const options = Object.fromEntries(Object.entries(defaults).map(([name, value]) => [name, typeOf(value)]));
  const { values, positionals } = parseArgs({ options, allowPositionals: true });
  const like = (example, value) => {
    if (Array.isArray(example)) return value.split(',').map((part) => like(example[0], part));
    if (typeof example === 'number' && !(Number(value) >= 0)) throw new Error(`${value} is not a number`);
    return typeof example === 'number' ? Number(value) : value;
  };
  const given = Object.entries(values).map(([name, value]) => [name, like(defaults[name], value)]);
  return { ...defaults, ...Object.fromEntries(given), positionals };
}

/** The engine for `vedette`, `stock`, or the name or path of a server program. */
export const engineOf = (name) =>
  ['vedette', 'stock'].includes(name)
    ? name
    : { server: name, sentinel: name.replace(/server$/, 'sentinel') };

/** Calls `use` with a topology or a pool of members, and closes that afterwards. */
export async function using(starting, use) {
  const started = await starting;
  try {
    return await use(started);
  } finally {
    await started.close();
  }
}

export const withPool = (use) => using(new MemberPool(platform, LIMIT_MS), use);

/** Waits until the condition is true. An exception counts as false. */
export const until = (condition) =>
  waitUntil(platform, LIMIT_MS, async () => ((await condition()) ? null : String(condition)));

/** By `pid/thread`. A thread that has ended counts with the time that was last seen. */
const threadCpuNs = new Map();

/** The CPU time that these members have used so far, with all their threads. */
export function cpuNs(...members) {
  let sum = 0;
  for (const { pid } of members) {
    for (const thread of readdirSync(`/proc/${pid}/task`)) {
      try {
        threadCpuNs.set(`${pid}/${thread}`, mainThreadCpuNs({ pid: `${pid}/task/${thread}` }));
      } catch (error) {
        if (error.code !== 'ENOENT' && error.code !== 'ESRCH') throw error;
      }
    }
    for (const [key, ns] of threadCpuNs) if (key.startsWith(`${pid}/`)) sum += ns;
  }
  return sum;
}

export const mainThreadCpuNs = ({ pid }) => parseInt(readFileSync(`/proc/${pid}/schedstat`, 'latin1'));

/** The CPU time of all children of this process that have ended. Linux counts it in hundredths of a second. */
export function endedChildrenCpuNs() {
  const [user, system] = readFileSync('/proc/self/stat', 'latin1').split(') ').at(-1).split(' ').slice(13);
  return (Number(user) + Number(system)) * 1e7;
}

/** `VmRSS`: the resident memory. `VmHWM`: its peak. `wchar`: the bytes written to files and sockets. */
export function bytesOf({ pid }, field = 'VmRSS') {
  const [file, unit] = field === 'wchar' ? ['io', 1] : ['status', 1024];
  return unit * parseInt(readFileSync(`/proc/${pid}/${file}`, 'latin1').split(`\n${field}:`)[1]);
}

/** @param field `Pss` or `Rss` */
export function megabytesOf(pids, field) {
  const pattern = new RegExp(`^${field}: +(\\d+)`, 'm');
  return Math.round(
    sum(pids.map((pid) => Number(pattern.exec(readFileSync(`/proc/${pid}/smaps_rollup`, 'latin1'))[1]))) /
      1024,
  );
}

/** Runs redis-benchmark against the first member. The CPU time is that of all of them, the other figures are the last test's. */
export async function redisBenchmark(members, { tests, requests, clients, depth = 1, size = 3, keys }) {
  const beforeNs = cpuNs(...members);
  const load = ['-t', tests.join(), '-n', requests, '-c', clients, '-P', depth, '-d', size];
  if (keys !== undefined) load.push('-r', keys);
  const { stdout } = await run('redis-benchmark', '-p', members[0].address.port, '--csv', ...load);
  const row = stdout.trim().split('\n').at(-1).replaceAll('"', '').split(',').map(Number);
  const cpuUs = (cpuNs(...members) - beforeNs) / 1000 / requests / tests.length;
  return { perSecond: row[1], medianMs: row[4], slowMs: row[6], cpuUs };
}

/** Measures the sides in turn, and returns their results for each round. V8 compiles the hot code in a round before these. */
export async function alternate(count, sides, measure) {
  const rounds = [];
  while (rounds.length <= count) {
    rounds.push([]);
    for (const side of sides) rounds.at(-1).push(await measure(side));
  }
  return rounds.slice(1);
}

export function median(values, numberOf = (value) => value) {
  const sorted = values.map(numberOf).sort((a, b) => a - b);
  return (sorted[(sorted.length - 1) >> 1] + sorted[sorted.length >> 1]) / 2;
}

/** The values at these shares of the sorted numbers; 1 is the greatest. */
export function percentiles(numbers, shares) {
  const sorted = Float64Array.from(numbers).sort();
  return shares.map((share) => sorted[Math.ceil(sorted.length * share) - 1] ?? 0);
}

export const sum = (numbers) => numbers.reduce((total, number) => total + number, 0);

/** A Markdown table with even columns. The keys of the rows are its headings. Numbers below 100 get two decimals. */
export function table(rows) {
  const textOf = (value) =>
    typeof value === 'number'
      ? value.toFixed(Number.isInteger(value) || Math.abs(value) >= 100 ? 0 : 2)
      : value;
  const headings = [...new Set(rows.flatMap(Object.keys))];
  const body = rows.map((row) => headings.map((heading) => textOf(row[heading] ?? '')));
  const widths = headings.map((heading, i) =>
    Math.max(heading.length, ...body.map((cells) => cells[i].length)),
  );
  const line = (cells) => `| ${cells.map((cell, i) => cell.padStart(widths[i])).join(' | ')} |`;
  return [headings, widths.map((width) => '-'.repeat(width)), ...body].map(line).join('\n');
}

export const printTable = (title, rows) => console.log(`${title}\n\n${table(rows)}\n`);
