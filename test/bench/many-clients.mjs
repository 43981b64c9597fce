/**
 * Kills the master of a durable group while thousands of clients are connected to its proxy and some of them write. It prints the
 * highest latency, the wrong replies, and the CPU time of the proxy and the servers during the pause.
 *
 *   npm run bench -- many-clients [--clients 5000] [--writers 500] [--think-ms 0]
 */
import { once } from 'node:events';
import { connect } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { startSentinelTopology } from '../../dist/apps/topologies/sentinel-topology.js';
import { cpuNs, platform, readOptions, until, using, withPool } from './support/harness.mjs';
import { startProxy } from './support/proxies.mjs';

const options = readOptions({ clients: 5000, writers: 500, 'think-ms': 0 });
const CONNECTS_AT_ONCE = 250;
const state = { isStopped: false, longestWaitMs: 0, errors: [] };

/** Each client has a counter of its own, so it knows the right reply. */
async function increment(client) {
  const sentAtMs = performance.now();
  client.socket.write(`INCR counter:${client.number}\r\n`);
  const [reply] = await once(client.socket, 'data');
  state.longestWaitMs = Math.max(state.longestWaitMs, performance.now() - sentAtMs);
  if (String(reply) !== `:${++client.count}\r\n`) state.errors.push(String(reply).trim());
}

async function keepWriting(client) {
  while (!state.isStopped) {
    await increment(client);
    if (options['think-ms'] > 0) await sleep(options['think-ms']);
  }
}

/** Resolves when each writer has the reply to a command that it sent after this call. */
async function untilAllHaveWritten(writers) {
  const counts = writers.map(({ count }) => count);
  await until(() => writers.every(({ count }, index) => count >= counts[index] + 2));
}

async function measure(pool, group) {
  const proxy = await startProxy(pool, group);
  const clients = [];
  while (clients.length < options.clients) {
    const added = Array.from(
      { length: Math.min(CONNECTS_AT_ONCE, options.clients - clients.length) },
      (_, at) => {
        const socket = connect(proxy.address.port, '127.0.0.1');
        socket.on('close', () => state.isStopped || state.errors.push('closed'));
        return { socket, number: clients.length + at, count: 0 };
      },
    );
    clients.push(...added);
    await Promise.all(added.map(increment));
  }
  const writers = clients.slice(0, options.writers);
  const writing = writers.map(keepWriting);
  await untilAllHaveWritten(writers);
  const master = await group.master();
  const survivors = [proxy, ...group.servers.filter((server) => server !== master)];
  const beforeNs = survivors.map((member) => cpuNs(member));
  state.longestWaitMs = 0;
  await master.kill();
  await untilAllHaveWritten(writers);
  const cpuMs = survivors.map((member, at) => Math.round((cpuNs(member) - beforeNs[at]) / 1e6));
  // The idle clients resume their sessions a second later, and the writers may wait for that too.
  await sleep(2500);
  const pauseMs = Math.round(state.longestWaitMs);
  await Promise.all(clients.slice(options.writers).map(increment));
  state.isStopped = true;
  await Promise.all(writing);
  for (const { socket } of clients) socket.destroy();
  console.log(
    `pause ${pauseMs} ms; CPU time of proxy and replicas ${cpuMs.join(', ')} ms; ${state.errors.length} errors`,
  );
  for (const text of new Set(state.errors)) console.log(`  ${text}`);
}

await withPool((pool) =>
  using(startSentinelTopology(platform, { isFast: true, isDurable: true, downAfterMs: 30_000 }), (group) =>
    measure(pool, group),
  ),
);
