/**
 * Overloads three members of `vedette serve` with their defaults, and a stock master with two replicas, AOFs and sentinels. Both get the
 * same commands. Meanwhile a bystander sends INCR every 10 ms on a connection of its own. It needs Linux.
 *
 *   npm run bench -- overload [--stock .oracles/redis8/bin/redis-server] [--seconds 10] [--megabytes 270] [part of a load's name ...]
 *
 * `--seconds` is the approximate work of a burst or pipeline. `--stock none` measures only Vedette.
 */
import { resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { startSentinelTopology } from '../../dist/apps/topologies/sentinel-topology.js';
import { ServedMembers } from '../support/served-members.ts';
import { Connection, encode } from './support/connection.mjs';
import { engineOf, percentiles, platform, printTable, readOptions, sum, using } from './support/harness.mjs';

const options = readOptions({ stock: '.oracles/redis8/bin/redis-server', seconds: 10, megabytes: 270 });
const PORT = 7379;
const SERVER_PORT = PORT + 10_000;
const MEMBERS = [1, 2, 3];
const BYSTANDER_PAUSE_MS = 10;
/** A failover or a resynchronization may follow the last reply. */
const AFTERMATH_MS = 2000;
const KEYS = ['KEYS', '*:cart:*'];
const union = (count) => ['ZUNIONSTORE', 'union', count, ...Array(count).fill('scores')];

/** `count` is the number of commands that take about `--seconds` in Vedette. */
const LOADS = [
  { name: 'burst of KEYS', command: KEYS, shape: (count) => ({ clients: count }) },
  { name: 'burst of ZUNIONSTORE', command: union(2), shape: (count) => ({ clients: count }) },
  { name: 'pipeline of KEYS', command: KEYS, shape: (count) => ({ depth: count }) },
  { name: 'pipeline of ZUNIONSTORE', command: union(2), shape: (count) => ({ depth: count }) },
  { name: 'one slow ZUNIONSTORE', command: union(150 * options.seconds) },
  { name: 'one large SET', command: ['SET', 'large', 'x'.repeat(options.megabytes * 2 ** 20)] },
];

async function fill(side) {
  const connection = await side.open();
  await connection.sendEach(80_000, 5000, (number) => [['SET', `job:${number}`, 'x']]);
  await connection.sendEach(10_000, 5000, (number) => [['ZADD', 'scores', number, `member:${number}`]]);
  connection.close();
}

/** The execution time by the server's statistics, because a reply also waits for a replica. */
async function commandMsOf(side, command) {
  const connection = await side.open();
  await connection.sendEach(100, 1, () => [command]);
  const line = new RegExp(`cmdstat_${command[0]}:.*usec_per_call=([\\d.]+)`, 'i');
  const microseconds = Number(line.exec(await connection.call('INFO', 'commandstats'))[1]);
  connection.close();
  return microseconds / 1000;
}

async function stateOf(side) {
  const texts = await Promise.all(side.servers.map((open) => using(open(), (server) => server.call('INFO'))));
  const values = (field) => texts.map((text) => new RegExp(`^${field}:(\\w+)`, 'm').exec(text)[1]);
  return { history: values('master_replid').join(), fullSyncs: sum(values('sync_full').map(Number)) };
}

const send = (connection, bytes, count) => new Promise((done) => connection.send(bytes, count, done));

async function measure(side, command, { clients = 1, depth = 1 }) {
  const connections = [];
  while (connections.length <= clients) connections.push(await side.open());
  const [bystander, ...senders] = connections;
  const bytes = Buffer.from(encode(command).repeat(depth), 'latin1');
  await bystander.call('INCR', 'bystander');
  const before = await stateOf(side);
  const startMs = performance.now();
  const served = Promise.all(senders.map((sender) => send(sender, bytes, depth))).then(() =>
    performance.now(),
  );
  const latenciesMs = [];
  do {
    const sentMs = performance.now();
    await send(bystander, encode(['INCR', 'bystander']), 1);
    latenciesMs.push(performance.now() - sentMs);
  } while ((await Promise.race([served, sleep(BYSTANDER_PAUSE_MS, null)])) === null);
  await sleep(AFTERMATH_MS);
  const after = await stateOf(side);
  for (const connection of connections) connection.close();
  return {
    commands: clients * depth,
    'served, s': ((await served) - startMs) / 1000,
    'bystander max, ms': percentiles(latenciesMs, [1])[0],
    'failed clients': connections.filter(({ error }) => error !== null).length,
    failover: after.history === before.history ? 'no' : 'yes',
    'full resyncs': after.fullSyncs - before.fullSyncs,
  };
}

async function compare(sides) {
  const { positionals, seconds } = options;
  const rows = [];
  for (const side of sides) await fill(side);
  for (const { name, command, shape } of LOADS) {
    if (positionals.length > 0 && !positionals.some((part) => name.includes(part))) continue;
    const load = shape?.(Math.ceil((seconds * 1000) / (await commandMsOf(sides[0], command)))) ?? {};
    for (const side of sides)
      rows.push({ load: name, server: side.name, ...(await measure(side, command, load)) });
    if (sides.length > 1) rows.at(-2).ratio = rows.at(-2)['served, s'] / rows.at(-1)['served, s'];
  }
  printTable('Overload', rows);
}

function startStock() {
  const engines = Array(3).fill(
    engineOf(options.stock.includes('/') ? resolve(options.stock) : options.stock),
  );
  const settings = { downAfterMs: 30_000, isDurable: false, serverDirectives: ['appendonly yes'] };
  return startSentinelTopology(platform, { servers: engines, sentinels: engines, ...settings });
}

await using(new ServedMembers(PORT), async (members) => {
  for (const number of MEMBERS) members.start(number, MEMBERS);
  await members.untilReady(...MEMBERS);
  const opener = (port, number) => () =>
    Connection.open(port, [members.environment.VEDETTE_PASSWORD], members.hostOf(number));
  const ours = {
    name: 'Vedette',
    open: opener(PORT, 1),
    servers: MEMBERS.map((number) => opener(SERVER_PORT, number)),
  };
  if (options.stock === 'none') return compare([ours]);
  await using(startStock(), (stock) => {
    const servers = stock.servers.map(
      ({ address }) =>
        () =>
          Connection.open(address.port),
    );
    return compare([ours, { name: 'stock', open: servers[0], servers }]);
  });
});
