/**
 * Measures the latency of a write that is synced on two disks. Three members of `vedette serve`, with the clients at a replica's member,
 * stand beside the same group with `appendfsync everysec`, and beside three stock servers with `appendfsync always` behind HAProxy, where
 * `WAIT 1 0` follows each write. It needs Linux and haproxy.
 *
 *   npm run bench -- synced-writes [--stock valkey-server] [--disks A,B,C] [--shards 4] [--seconds 1] [--rounds 5] [--keys 200000]
 *                                  [--loads one,many,pipelined,large,huge,rewrite]
 *
 * `--disks` names three directories. Without it each server gets an ext4 with a journal on a loop device, which needs root.
 * For a slower disk, run it under `strace -f --seccomp-bpf -o /dev/null -e trace=fsync,fdatasync -e inject=all:delay_exit=5000`.
 * The sides take turns. For the last load the groups get `--keys` further keys, and their masters rewrite the AOF without a break.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { ReservedPorts } from '../../dist/apps/topologies/ports/reserved-ports.js';
import { VolatileDisk } from '../../dist/apps/topologies/volatile-disk.js';
import { ServedMembers } from '../support/served-members.ts';
import { Connection, encode } from './support/connection.mjs';
import * as harness from './support/harness.mjs';
import { startHaproxy, startProgram } from './support/proxies.mjs';

const { alternate, median, percentiles, platform, printTable, until, using, withPool } = harness;
const LOADS = {
  one: { title: '1 writer', writers: 1, depth: 1, bytes: 200 },
  many: { title: '20 writers', writers: 20, depth: 1, bytes: 200 },
  pipelined: { title: '4 writers, 16 at a time', writers: 4, depth: 16, bytes: 200 },
  large: { title: '1 writer, 20 kB', writers: 1, depth: 1, bytes: 20_000 },
  huge: { title: '1 writer, 500 kB', writers: 1, depth: 1, bytes: 500_000 },
  rewrite: { title: '4 writers, during rewrites', writers: 4, depth: 1, bytes: 200, rewrites: true },
};
const options = harness.readOptions({
  ...{ stock: 'valkey-server', disks: [''], shards: 0, seconds: 1, rounds: 5 },
  ...{ keys: 200_000, loads: Object.keys(LOADS) },
});
const THREE = [1, 2, 3];

/** Resolves to three new directories. */
async function openDisks() {
  const loops = [];
  if (options.disks.length < THREE.length)
    while (loops.length < THREE.length) loops.push(await VolatileDisk.open(platform));
  const roots = loops.length > 0 ? loops.map(({ directory }) => directory) : options.disks;
  const directories = roots.map((root) => mkdtempSync(join(root, 'vedette-')));
  const close = async () => {
    for (const directory of directories) rmSync(directory, { recursive: true, force: true });
    for (const loop of loops) await loop.close();
  };
  return { directories, close };
}

async function startMembers({ directories }) {
  const ports = new ReservedPorts(platform);
  const port = await ports.reserveRange(1 + options.shards, 20_000, [1000, 2000, 3000]);
  const members = new ServedMembers(port);
  members.folderOf = (number) => join(directories[number - 1], 'member');
  const flags = [
    '--down-after',
    '30000',
    ...(options.shards > 0 ? ['--shards', String(options.shards)] : []),
  ];
  for (const number of THREE) members.start(number, THREE, ...flags);
  await members.untilReady(...THREE);
  const connect = () => Connection.open(port, [members.environment.VEDETTE_PASSWORD], members.hostOf(2));
  return { connect, close: () => members.close().finally(() => ports.release()) };
}

async function startStock(pool, { directories }) {
  const servers = [];
  for (const directory of directories) {
    const master = servers.length === 0 ? [] : ['--replicaof', '127.0.0.1', String(servers[0].address.port)];
    const settings = ['--save', '', '--appendonly', 'yes', '--appendfsync', 'always', '--dir', directory];
    const sync = ['--bind', '127.0.0.1', '--repl-diskless-sync-delay', '0'];
    servers.push(
      await startProgram(pool, (port) => [options.stock, '--port', port, ...settings, ...sync, ...master]),
    );
  }
  await until(async () => (await servers[0].call('INFO', 'replication')).split('state=online').length === 3);
  const { address } = await startHaproxy(pool, { servers });
  return () => Connection.open(address.port);
}

/** Resolves to the latencies in ms. */
async function write({ connect, policy, confirmation = [] }, { writers, depth, bytes, rewrites }) {
  const administrator = await connect();
  if (policy !== undefined) await administrator.call('CONFIG', 'SET', 'appendfsync', policy);
  const links = await Promise.all(Array.from({ length: writers }, connect));
  const latenciesMs = [];
  const endMs = performance.now() + options.seconds * 1000;
  const writing = links.map(async (link, writer) => {
    const sets = Array.from({ length: depth }, (_, n) => ['SET', `key:${writer}:${n}`, 'x'.repeat(bytes)]);
    const request = Buffer.from([...sets, ...confirmation].map(encode).join(''));
    for (let beganMs; link.error === null && (beganMs = performance.now()) < endMs;) {
      await new Promise((done) => link.send(request, depth + confirmation.length, done));
      latenciesMs.push(performance.now() - beganMs);
    }
    if (link.error !== null) throw new Error(link.error);
  });
  const isRewriting = async () =>
    /aof_rewrite_(in_progress|scheduled):[1-9]/.test(await administrator.call('INFO', 'persistence'));
  for (; rewrites && performance.now() < endMs; await sleep(50))
    if (!(await isRewriting())) await administrator.call('BGREWRITEAOF');
  await Promise.all(writing);
  await until(async () => !(await isRewriting()));
  for (const link of [administrator, ...links]) link.close();
  return latenciesMs;
}

async function measure(connect, connectToStock) {
  const sides = [
    { connect, policy: 'always' },
    { connect, policy: 'everysec' },
    { connect: connectToStock, confirmation: [['WAIT', 1, 0]] },
  ];
  const rows = [];
  for (const load of options.loads.map((name) => LOADS[name])) {
    for (const open of load.rewrites ? [connect, connectToStock] : [])
      await using(open(), (link) =>
        link.sendEach(options.keys, 1000, (n) => [['SET', `kept:${n}`, String(n).padEnd(200, 'v')]]),
      );
    const rounds = await alternate(options.rounds, sides, (side) => write(side, load));
    const [synced, unsynced, stock] = sides.map((_, side) => {
      const latenciesMs = rounds.flatMap((round) => round[side]);
      const [middle, slow] = percentiles(latenciesMs, [0.5, 0.99]);
      return `${middle.toFixed(2)} (${slow.toFixed(1)})`;
    });
    const ratio = median(rounds, (round) => median(round[2]) / median(round[0]));
    rows.push({ load: load.title, '`vedette serve`': synced, 'with `everysec`': unsynced, stock, ratio });
  }
  printTable('Latency in ms: median (99th percentile)', rows);
}

await using(openDisks(), (disks) =>
  using(startMembers(disks), ({ connect }) =>
    withPool(async (pool) => measure(connect, await startStock(pool, disks))),
  ),
);
