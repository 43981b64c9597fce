/**
 * Compares latencies under an open-loop load: requests leave at fixed times, at half the rate that
 * redis-server can serve. A latency begins at the time for which the request was planned, so no stall is hidden. The
 * servers are measured in turn, and the median of the rounds is printed.
 *
 *   npm run bench -- latency [--rounds 5] [--seconds 5] [--keys 100000] [--size 64] [--rate N]
 */
import { connect } from 'node:net';
import { encode } from './support/connection.mjs';
import {
  median,
  percentiles,
  printTable,
  readOptions,
  redisBenchmark,
  withPool,
} from './support/harness.mjs';

const CONNECTIONS = 50;
const LINE_FEED = 10;
const SHARES = [0.5, 0.99, 0.999, 1];

const options = readOptions({ rounds: 5, seconds: 5, keys: 100_000, size: 64, rate: 0 });
const { keys, size } = options;
const durationMs = options.seconds * 1000;
const value = 'x'.repeat(size);

/** A connection that notes the latency of each request. Every reply is one line, because SET is the only command. */
function openLane(port, latenciesMs) {
  const sentMs = [];
  let answered = 0;
  const socket = connect({ port, host: '127.0.0.1', noDelay: true });
  socket.on('data', (bytes) => {
    const nowMs = performance.now();
    for (const byte of bytes) if (byte === LINE_FEED) latenciesMs.push(nowMs - sentMs[answered++]);
  });
  return {
    send(plannedMs) {
      sentMs.push(plannedMs);
      const key = `key:${String(Math.floor(Math.random() * keys)).padStart(12, '0')}`;
      socket.write(encode(['SET', key, value]));
    },
    isIdle: () => answered === sentMs.length,
    close: () => socket.destroy(),
  };
}

/** The latencies of one round at the given shares of all requests. */
async function measure({ address: { port } }, rate) {
  const latenciesMs = [];
  const lanes = Array.from({ length: CONNECTIONS }, () => openLane(port, latenciesMs));
  const beginMs = performance.now() + 200;
  let sent = 0;
  // The loop never sleeps, because timers are too coarse.
  for (;;) {
    await new Promise((done) => setImmediate(done));
    const elapsedMs = performance.now() - beginMs;
    if (elapsedMs > durationMs) break;
    for (; sent < (elapsedMs * rate) / 1000; sent++)
      lanes[sent % CONNECTIONS].send(beginMs + (sent / rate) * 1000);
  }
  while (!lanes.every((lane) => lane.isIdle())) await new Promise((done) => setImmediate(done));
  for (const lane of lanes) lane.close();
  // The first fifth is left out: the compiler works then.
  return percentiles(latenciesMs.slice(latenciesMs.length / 5), SHARES);
}

await withPool(async (pool) => {
  const servers = [await pool.start('stock'), await pool.start('vedette')];
  const saturation = { tests: ['get'], requests: 200_000, clients: CONNECTIONS, keys, size };
  const rate = options.rate || (await redisBenchmark([servers[0]], saturation)).perSecond / 2;
  const rounds = [];
  while (rounds.length < options.rounds)
    rounds.push([await measure(servers[0], rate), await measure(servers[1], rate)]);
  const rows = SHARES.map((share, i) => {
    const [stock, ours] = [0, 1].map((side) => 1000 * median(rounds, (round) => round[side][i]));
    return {
      percentile: String(share * 100),
      'redis-server': stock,
      'vedette-server': ours,
      ratio: stock / ours,
    };
  });
  printTable(`SET, ${Math.round(rate)} requests a second on ${CONNECTIONS} connections, microseconds`, rows);
});
