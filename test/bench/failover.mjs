/**
 * Measures how long clients cannot write after a master is killed or paused, with Vedette's servers and sentinels and
 * with Redis's. It prints the time from the fault to the first write that the new master acknowledges, minus
 * down-after: first for a client that polls the replicas, then for a client that waits for a sentinel's +switch-master
 * message. The third figure is the number of acknowledged writes that the new master does not have.
 *
 *   npm run bench -- failover [--trials 20] [--engines vedette,stock] [--faults kill,pause] [--down-after 1000]
 *
 * With `+tls` after an engine all connections use TLS: `--engines vedette,vedette+tls` shows what that costs.
 * With `+durable` the servers form a durable group. `mixed` has Redis servers under Vedette's sentinels.
 *
 * `--fast` sets down-when-refused, and prints the whole times. The defaults are then `--engines vedette --faults kill --down-after 30000`.
 */
import { startSentinelTopology } from '../../dist/apps/topologies/sentinel-topology.js';
import { inflict, lostWrites, readFailoverOptions, runTrials } from './support/failover-trials.mjs';
import { platform } from './support/harness.mjs';
import { firstWrite, open, Writer } from './support/write-probe.mjs';

const options = readFailoverOptions('down-after');
const downAfterMs = options['down-after'];
const subtractedMs = options.fast ? 0 : downAfterMs;

/**
 * Resolves with the time of the first write acknowledged by the server that a sentinel's +switch-master message names.
 * A client that follows Redis's guidelines for Sentinel clients sees this time. The sentinels are not polled, because
 * the polling would take processor time from the measured processes.
 */
async function firstDiscoveredWrite(sentinels, certificates) {
  const subscriptions = sentinels.map(({ address }) => open(address.port, certificates));
  const newPort = (socket) =>
    new Promise((resolve) => {
      let text = '';
      socket.on('error', () => {});
      socket.on('data', (bytes) => {
        text += bytes;
        const told = / \d+ \S+ (\d+)\r\n/.exec(text);
        if (told !== null) resolve(Number(told[1]));
      });
      socket.write('SUBSCRIBE +switch-master\r\n');
    });
  const port = await Promise.race(subscriptions.map(newPort));
  for (const socket of subscriptions) socket.destroy();
  return firstWrite([port], { certificates });
}

async function trial(engine, fault) {
  const [program, ...modes] = engine.split('+');
  const [server, sentinel] = program === 'mixed' ? ['stock', 'vedette'] : [program, program];
  const topology = await startSentinelTopology(platform, {
    servers: [server, server, server],
    sentinels: [sentinel, sentinel, sentinel],
    isFast: options.fast,
    downAfterMs,
    hasTls: modes.includes('tls'),
    isDurable: modes.includes('durable'),
  });
  try {
    const [master, ...replicas] = topology.servers;
    const certificates = topology.tls?.certificates;
    const writer = new Writer(master.address.port, { certificates });
    const discoveredWrite = firstDiscoveredWrite(topology.sentinels, certificates);
    const faultAtMs = await inflict(fault, master);
    const [{ port, atMs }, discovered] = await Promise.all([
      firstWrite(
        replicas.map((replica) => replica.address.port),
        { certificates },
      ),
      discoveredWrite,
    ]);
    const promoted = replicas.find((replica) => replica.address.port === port);
    return {
      firstMs: atMs - faultAtMs - subtractedMs,
      secondMs: discovered.atMs - faultAtMs - subtractedMs,
      lost: await lostWrites(writer, promoted),
    };
  } finally {
    await topology.close();
  }
}

const title = `${options.fast ? 'with' : 'minus'} down-after (${downAfterMs})`;
await runTrials(options, title, 'after +switch-master', trial);
