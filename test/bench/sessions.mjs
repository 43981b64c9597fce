/**
 * Compares the processor time that a master with a replica needs for a write in a session and for one without. The clients send
 * what a proxy sends: pipelines of SET, and in a session SESSION CONFIRM in front of each pipeline.
 *
 *   npm run bench:sessions -- [--rounds 5] [--depths 1,16] [--clients 50] [--requests N]
 */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { encodeCommand } from '../../dist/resp/command-writer.js';
import { killServer, OUR_SERVER, startServer } from './support/servers.mjs';
import { median } from './support/statistics.mjs';

const PLUS = 43;

const { values: options } = parseArgs({
  options: {
    rounds: { type: 'string', default: '5' },
    depths: { type: 'string', default: '1,16' },
    clients: { type: 'string', default: '50' },
    requests: { type: 'string' },
  },
});

/** The time of the server's main thread, which serves the requests. */
function processorMicroseconds({ child }) {
  return Number(readFileSync(`/proc/${child.pid}/schedstat`, 'latin1').split(' ')[0]) / 1000;
}

async function call(socket, ...words) {
  socket.write(encodeCommand(words));
  return String((await once(socket, 'data'))[0]);
}

async function runClient(port, index, depth, pipelines, hasSession) {
  const socket = connect({ port, host: '127.0.0.1', noDelay: true });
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

/** Returns microseconds for one write. */
async function measure(master, depth, hasSession) {
  const clients = Number(options.clients);
  const requests = Number(options.requests ?? (depth === 1 ? 60_000 : depth * 25_000));
  const pipelines = Math.ceil(requests / depth / clients);
  const before = processorMicroseconds(master);
  await Promise.all(
    Array.from({ length: clients }, (_, i) => runClient(master.port, i, depth, pipelines, hasSession)),
  );
  return (processorMicroseconds(master) - before) / (pipelines * depth * clients);
}

const directory = await mkdtemp(join(tmpdir(), 'vedette-bench-'));
const servers = [];
try {
  const master = await startServer(OUR_SERVER, directory, '--repl-diskless-sync-delay', 0);
  servers.push(master);
  servers.push(await startServer(OUR_SERVER, directory, '--replicaof', '127.0.0.1', master.port));
  const control = connect(master.port, '127.0.0.1');
  await call(control, 'SET', 'ready', '1');
  await call(control, 'WAIT', '1', '0');
  control.destroy();
  console.log(`the master's processor time for a SET; median of ${options.rounds} alternating rounds`);
  for (const depth of options.depths.split(',').map(Number)) {
    const rounds = [];
    // In the first round V8 compiles the hot code.
    for (let round = 0; round <= Number(options.rounds); round++) {
      const pair = [await measure(master, depth, false), await measure(master, depth, true)];
      if (round > 0) rounds.push(pair);
    }
    const [without, within] = [0, 1].map((side) => median(rounds.map((pair) => pair[side])).toFixed(2));
    const ratio = median(rounds.map((pair) => pair[1] / pair[0])).toFixed(2);
    console.log(
      `pipelines of ${depth}: ${without} us without a session, ${within} us in one, ratio ${ratio}`,
    );
  }
} finally {
  await Promise.all(servers.map(killServer));
  await rm(directory, { recursive: true, force: true });
}
