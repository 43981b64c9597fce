/**
 * Checks every reply and the final data of real members behind a proxy, with values from 1 byte to 40 MB, new connections, and
 * masters that are paused or killed. It exits with 1 after a wrong reply, wrong data or a reply mismatch, and lists all errors.
 *
 *   npm run bench -- soak [--minutes 10] [--cluster] [--clients 6] [--port 7611]
 */
import { randomInt } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { inspect, isDeepStrictEqual } from 'node:util';
import { Redis } from 'ioredis';
import { startProxy } from '../../dist/apps/embedding/start-proxy.js';
import { ServedMembers } from '../support/served-members.ts';
import { Ledger, valueOf } from './soak/ledger.mjs';
import { readOptions } from './support/harness.mjs';

const LARGEST_BYTES = 40e6;
const SERVER_DISTANCE = 10_000;
const options = readOptions({ minutes: 10, cluster: false, clients: 6, port: 7611 });
const members = new ServedMembers(options.port);
const password = members.environment.VEDETTE_PASSWORD;
const numbers = Array.from({ length: options.cluster ? 9 : 3 }, (_, index) => index + 1);
const ledger = new Ledger();
const counts = { connections: 0, writes: 0, writesAbove32Mib: 0, pauses: 0, kills: 0 };

const start = (number) => members.start(number, numbers, ...(options.cluster ? ['--cluster'] : []));

/** The client never reconnects and never sends a command again. */
function connect(port, host) {
  const redis = new Redis({ host, port, password, retryStrategy: null, enableReadyCheck: false });
  return redis.on('error', (error) => ledger.noteError(error));
}

async function check(reply, expected, write) {
  try {
    const actual = await reply;
    ledger.checkedReplies++;
    if (!isDeepStrictEqual(actual, expected))
      ledger.violations.push(`${inspect(actual)} instead of ${inspect(expected)}`);
    if (write !== undefined) ledger.add(write, null);
    return true;
  } catch (error) {
    ledger.noteError(error);
    if (write !== undefined) ledger.add(write, error);
    return false;
  }
}

/** Two pipelines in which no two neighbors have the same reply. */
async function writeAndRead(redis, sizeBytes) {
  const newKey = () => `${counts.writes++}:key`;
  const text = { key: newKey(), sizeBytes };
  const [lock, counter] = [0, 1].map(() => ({ key: newKey(), amount: -randomInt(1, 1e9) }));
  const results = await Promise.all([
    check(redis.append(text.key, valueOf(text)), sizeBytes, text),
    check(redis.set(lock.key, lock.amount, 'NX'), 'OK', lock),
    check(redis.echo(text.key), text.key),
    check(redis.incrby(counter.key, counter.amount), counter.amount, counter),
  ]);
  if (results.includes(false)) return;
  await Promise.all([
    check(redis.set(lock.key, 'other', 'NX'), null),
    check(redis.mgetBuffer(lock.key, counter.key), [lock, counter].map(valueOf)),
    // Larger values are read when they are pruned.
    sizeBytes < 10_000 && check(redis.getBuffer(text.key), valueOf(text)),
  ]);
}

async function runConnection(port, firstBytes) {
  const redis = connect(port);
  counts.connections++;
  if (firstBytes > 32 * 2 ** 20) counts.writesAbove32Mib++;
  await writeAndRead(redis, firstBytes);
  for (let left = randomInt(200); left > 0 && redis.status !== 'end'; left--) {
    await writeAndRead(redis, Math.floor(30_000 ** Math.random()));
    await sleep(randomInt(100));
  }
  redis.disconnect();
}

async function findMaster() {
  for (;;) {
    const number = numbers[randomInt(numbers.length)];
    const server = connect(options.port + (options.cluster ? 0 : SERVER_DISTANCE), members.hostOf(number));
    const info = await server.info().catch((error) => (ledger.noteError(error), ''));
    server.disconnect();
    if (info.includes('role:master')) return { number, pid: Number(/process_id:(\d+)/.exec(info)[1]) };
  }
}

/** A large upload begins at about the same time as the fault. */
async function injectFault(port, connections) {
  const { number, pid } = await findMaster();
  connections.push(runConnection(port, LARGEST_BYTES - randomInt(6e6)));
  await sleep(randomInt(2) * randomInt(1000) + randomInt(60));
  if (randomInt(2) === 0) {
    counts.pauses++;
    process.kill(pid, 'SIGSTOP');
    await sleep(randomInt(1000, 4500));
    // The member may have replaced its frozen server.
    if (members.pidsOf(number).includes(pid)) process.kill(pid, 'SIGCONT');
  } else {
    counts.kills++;
    for (const each of members.pidsOf(number)) process.kill(each, 'SIGKILL');
    await members.members.get(number).exit;
    start(number);
  }
  await members.untilReady(...numbers);
}

async function soak({ port }) {
  const endMs = performance.now() + options.minutes * 60_000;
  const connections = Array.from({ length: options.clients }, async () => {
    while (performance.now() < endMs) await runConnection(port, Math.floor(LARGEST_BYTES ** Math.random()));
  });
  const verifier = connect(port);
  while (performance.now() < endMs) {
    await sleep(randomInt(2000, 8000));
    await injectFault(port, connections);
    await ledger.prune(verifier);
  }
  await Promise.all(connections);
  await ledger.verifyAll(verifier);
  verifier.disconnect();
}

let proxy;
try {
  numbers.forEach(start);
  await members.untilReady(...numbers);
  // In front of a cluster the proxy refuses a command above its limit for one client.
  const settings = options.cluster ? { cluster: true, maxClientBytes: 2 * LARGEST_BYTES } : {};
  proxy = await startProxy({
    members: numbers.map((number) => members.nameOf(number)),
    password,
    ...settings,
  });
  await soak(proxy);
  const { checkedReplies, checkedKeys, errors, violations } = ledger;
  const { failovers, replyMismatches, lostWrites } = proxy.counters;
  console.log({
    ...counts,
    failovers,
    checkedReplies,
    checkedKeys,
    replyMismatches,
    lostWrites,
    errors,
    violations,
  });
  process.exitCode = violations.length + replyMismatches + lostWrites > 0 ? 1 : 0;
} finally {
  await proxy?.stop();
  await members.close();
}
