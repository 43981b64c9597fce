/**
 * Measures what happens when many TLS clients connect to the new master at the same moment after a failover:
 *   all connected   the time until the last client has its first reply
 *   ping            the time that a PING on an open connection to the new master takes meanwhile, so how long other
 *                   clients and sentinels wait for the event loop
 *   ping before     the longest time of a PING in the second before, which shows what else the machine does
 *   last answer     the greatest age of the last answer that a sentinel had from the new master
 *   suspicions      how often a sentinel suspected the new master (+sdown)
 *
 *   npm run bench -- tls-reconnect [--clients 1000] [--trials 3] [--down-after 1000]
 *
 * The clients run in a process of their own. On a machine with two cores they take half of the time.
 */
import { fork } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect, createSecureContext } from 'node:tls';
import { startSentinelTopology } from '../../dist/apps/topologies/sentinel-topology.js';
import { percentiles, platform, printTable, readOptions, until } from './support/harness.mjs';

const LIMIT_MS = 120_000;
const PING_EVERY_MS = 5;
const ASK_EVERY_MS = 50;
const QUIET_MS = 1000;
const PING = 'PING\r\n';

/** In the process of the clients: connects all of them, and answers with the time that it took. */
function serveClients() {
  process.once('message', async ({ count, port, tls }) => {
    const secureContext = createSecureContext(tls);
    const startMs = performance.now();
    const options = { host: '127.0.0.1', port, secureContext };
    await Promise.all(Array.from({ length: count }, () => firstReply(options)));
    process.send(performance.now() - startMs);
  });
}

function firstReply(options) {
  return new Promise((resolve, reject) => {
    const socket = connect(options, () => socket.write(PING));
    socket.on('error', reject);
    socket.once('data', () => resolve(socket));
  });
}

/** Sends a PING every few milliseconds on an open connection, and collects how long each took. */
class Prober {
  latenciesMs = [];
  #sentMs = 0;

  constructor(socket) {
    this.socket = socket;
    socket.on('data', () => {
      this.latenciesMs.push(performance.now() - this.#sentMs);
      this.timer = setTimeout(() => this.#ping(), PING_EVERY_MS);
    });
    this.#ping();
  }

  #ping() {
    this.#sentMs = performance.now();
    this.socket.write(PING);
  }

  end() {
    clearTimeout(this.timer);
    this.socket.removeAllListeners('data').destroy();
    return this.latenciesMs;
  }
}

/**
 * Asks a sentinel again and again for the age of the new master's last answer, from the moment at which it is its master.
 * Returns a function that ends it.
 */
function watchAnswers(sentinel, port) {
  let greatestMs = 0;
  let isOver = false;
  const asking = (async () => {
    while (!isOver) {
      const fields = await sentinel.call('SENTINEL', 'MASTER', 'mymaster');
      const valueOf = (name) => Number(fields[fields.indexOf(name) + 1]);
      if (valueOf('port') === port) greatestMs = Math.max(greatestMs, valueOf('last-ok-ping-reply'));
      await sleep(ASK_EVERY_MS);
    }
  })();
  return async () => {
    isOver = true;
    await asking;
    return greatestMs;
  };
}

async function trial(count, downAfterMs) {
  const topology = await startSentinelTopology(platform, {
    hasTls: true,
    downAfterMs,
    startTimeoutMs: LIMIT_MS,
  });
  const clients = fork(new URL(import.meta.url), ['--role', 'clients']);
  try {
    const [master, ...replicas] = topology.servers;
    await master.kill();
    const successor = await promoted(replicas);
    const { port } = successor.address;
    const { certificates } = topology.tls;
    const prober = new Prober(await firstReply({ host: '127.0.0.1', port, ...certificates }));
    await sleep(QUIET_MS);
    const beforeMs = Math.max(...prober.latenciesMs.splice(0));
    const endWatches = topology.sentinels.map((sentinel) => watchAnswers(sentinel, port));
    const connectedMs = await new Promise((resolve, reject) => {
      clients.once('message', resolve).once('exit', () => reject(new Error('the clients have failed')));
      clients.send({ count, port, tls: certificates });
    });
    const ages = await Promise.all(endWatches.map((end) => end()));
    const [median, p99, longest] = percentiles(prober.end(), [0.5, 0.99, 1]);
    const suspicion = `+sdown master ${topology.masterName} 127.0.0.1 ${port}`;
    return {
      'ping before': beforeMs,
      'all connected': connectedMs,
      'ping: median': median,
      '99 %': p99,
      longest,
      'last answer': Math.max(...ages),
      suspicions: topology.sentinels.filter((sentinel) => sentinel.readLog().includes(suspicion)).length,
    };
  } finally {
    clients.removeAllListeners('exit').kill();
    await topology.close();
  }
}

async function promoted(replicas) {
  let roles;
  await until(async () =>
    (roles = await Promise.all(replicas.map((each) => each.info('role', 'replication')))).includes('master'),
  );
  return replicas[roles.indexOf('master')];
}

const options = readOptions({ clients: 1000, trials: 3, 'down-after': 1000, role: '' });
if (options.role === 'clients') {
  serveClients();
} else {
  const rows = [];
  while (rows.length < options.trials) rows.push(await trial(options.clients, options['down-after']));
  printTable('Times are in ms.', rows);
}
