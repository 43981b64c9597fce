/**
 * The client of `npm run test:kubernetes`, which bundles it and runs it in a pod. It increments counters one after the other
 * until its input ends, and judges each reply by the one before.
 *
 * Its argument is JSON: the host, whether that is a proxy, and the counters as the last client left them. Its output is one line when the
 * first write has succeeded, and one with the result.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { Cluster, Redis } from 'ioredis';

const REST_MS = 5;
const RECONNECT_MS = 20;

const { host, isProxy, counters } = JSON.parse(process.argv[2]);
const password = process.env.PASSWORD;
const tls = process.env.CA === undefined ? undefined : { ca: process.env.CA, servername: host };
const result = { counters, writes: 0, pauses: [], errors: [], lost: 0, twice: 0, disconnections: 0 };

/** The client of a proxy never repeats a command. That of a cluster's nodes has to, because redirections and failovers reach it. */
async function connect() {
  const client = isProxy
    ? new Redis({ host, password, tls, lazyConnect: true, retryStrategy: null, enableReadyCheck: false })
    : new Cluster([{ host }], {
        lazyConnect: true,
        redisOptions: { password, tls, commandTimeout: 2000, connectTimeout: 2000 },
      });
  // A failure also rejects the connection or the command, and is counted there.
  client.on('error', () => undefined);
  await client.connect().catch((error) => {
    client.disconnect();
    throw error;
  });
  return client;
}

function judge(index, value, expected) {
  result.lost += Math.max(0, expected - value);
  result.twice += Math.max(0, value - expected);
  counters[index] = value;
}

let client = null;
/** The part of the present pause that was spent on new connections. */
let connectingMs = 0;

/** Resolves to the counter after the command, or to null after a failure. */
async function attempt(command, index) {
  try {
    if (client === null || client.status === 'end') {
      const isFirst = client === null;
      const startMs = Date.now();
      client = await connect().finally(() => (connectingMs += Date.now() - startMs));
      if (!isFirst) result.disconnections++;
    }
    return Number(await client[command](`counter:${index}`));
  } catch (error) {
    // A command that meets the end of its connection must not have run. The next reply shows that.
    if (error.message !== 'Connection is closed.' || !isProxy) result.errors.push(error.message);
    // After a timeout ioredis would keep asking the silent node.
    if (!isProxy) client?.refreshSlotsCache();
    await sleep(RECONNECT_MS);
    return null;
  }
}

async function main() {
  let isOver = false;
  process.stdin.on('end', () => (isOver = true)).resume();
  let sentAtMs = null;
  // The last write succeeds, so that the pauses include one that lasts until the end.
  for (let value = null; !isOver || value === null;) {
    const index = result.writes % counters.length;
    value = await attempt('incr', index);
    if (value === null) continue;
    judge(index, value, counters[index] + 1);
    if (sentAtMs === null) console.log('writing');
    else result.pauses.push({ ms: Date.now() - sentAtMs, endMs: Date.now(), connectingMs });
    connectingMs = 0;
    result.writes++;
    await sleep(REST_MS);
    sentAtMs = Date.now();
  }
  for (const [index, count] of counters.entries()) {
    let value = null;
    while (value === null) value = await attempt('get', index);
    judge(index, value, count);
  }
  client.disconnect();
  result.pauses = result.pauses.sort((a, b) => b.ms - a.ms).slice(0, 3);
  console.log(JSON.stringify(result));
}

void main();
