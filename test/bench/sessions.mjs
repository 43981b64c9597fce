/**
 * Compares the processor time that a master with a replica needs for a write in a session and for one without. The clients send
 * what a proxy sends: pipelines of SET, and in a session SESSION CONFIRM in front of each pipeline.
 *
 *   npm run bench -- sessions [--rounds 5] [--depths 1,16] [--clients 50] [--requests N]
 */
import { once } from 'node:events';
import { connect } from 'node:net';
import { encodeCommand } from '../../dist/base/resp/command-writer.js';
import { alternate, mainThreadCpuNs, median, printTable, readOptions, withPool } from './support/harness.mjs';

const PLUS = 43;
const options = readOptions({ rounds: 5, depths: [1, 16], clients: 50, requests: 0 });

async function call(socket, ...words) {
  socket.write(encodeCommand(words));
  return String((await once(socket, 'data'))[0]);
}

async function runClient(port, index, depth, pipelines, hasSession) {
  const socket = connect({ port, host: '127.0.0.1', noDelay: true });
  if (hasSession) await call(socket, 'SESSION', 'VERSION', '3');
  const answer = hasSession ? await call(socket, 'SESSION', 'OPEN') : '';
  if (answer.startsWith('-')) throw new Error(answer);
  const keys = Array.from({ length: depth }, (_, place) => `key:${index}:${place}`);
  const pipeline = Buffer.concat(keys.map((key) => encodeCommand(['SET', key, 'x'.repeat(16)])));
  let answered = 0;
  const send = () => {
    // The clients do the same work in both cases. With slower clients the master would serve fewer requests in each turn.
    const confirmed = Buffer.concat([encodeCommand(['SESSION', 'CONFIRM', String(answered)]), pipeline]);
    socket.write(hasSession ? confirmed : pipeline);
  };
  socket.on('data', (bytes) => {
    const before = answered;
    for (const byte of bytes) if (byte === PLUS) answered++;
    if (answered === before || answered % depth !== 0) return;
    if (answered < depth * pipelines) send();
    else socket.end(hasSession ? encodeCommand(['SESSION', 'END']) : '');
  });
  send();
  await once(socket, 'close');
}

/** The microseconds that the master's main thread, which serves the requests, needs for one write. */
async function measure(master, depth, hasSession) {
  const { clients } = options;
  const pipelines = Math.ceil(
    (options.requests || (depth === 1 ? 60_000 : depth * 25_000)) / depth / clients,
  );
  const beforeNs = mainThreadCpuNs(master);
  await Promise.all(
    Array.from({ length: clients }, (_, i) =>
      runClient(master.address.port, i, depth, pipelines, hasSession),
    ),
  );
  return (mainThreadCpuNs(master) - beforeNs) / 1000 / (pipelines * depth * clients);
}

await withPool(async (pool) => {
  const master = await pool.start('vedette');
  await pool.start('vedette', [`replicaof 127.0.0.1 ${master.address.port}`]);
  await master.call('SET', 'ready', '1');
  await master.call('WAIT', '1', '0');
  const rows = [];
  for (const depth of options.depths) {
    const rounds = await alternate(options.rounds, [false, true], (has) => measure(master, depth, has));
    const [without, within] = [0, 1].map((side) => median(rounds, (pair) => pair[side]));
    const ratio = median(rounds, (pair) => pair[0] / pair[1]);
    rows.push({ depth, 'without a session': without, 'in a session': within, ratio });
  }
  printTable(`The master's CPU time for a SET, in us; median of ${options.rounds} alternating rounds`, rows);
});
