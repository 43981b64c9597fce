/** The rows for an operator's routines, in which a guard could do more harm than the fault. They have the form of situations.mjs. */
import { cpSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { WINDOW_MS } from '../../../dist/failover/restart-window.js';
import {
  happens,
  isMaster,
  monitoring,
  NAME,
  replicaOf,
  shutDown,
  until,
  untilReplicated,
  WRITE_INTERVAL_MS,
} from './deployment.mjs';
import { startOnSmallVolume } from './small-volume.mjs';
import {
  CORRECTION_MS,
  firstShardMaster,
  settle,
  settleGroup,
  SETTLING_MS,
  SHORT_TIMEOUTS,
  untilReplaced,
  WRITES,
} from './steps.mjs';

const NO_PERSISTENCE = ['save ""'];
const AOF = ['appendonly yes'];
const LATE_MS = 2 * WINDOW_MS;
/** The pause of the stop hooks in Helm charts. */
const PAUSE_MS = 22_000;
const HELLO_INTERVAL_MS = 2000;

/** Gives the sentinels time for a failover that they should not start. */
async function settleAfterLateStart(deployment, master) {
  await happens(CORRECTION_MS, async () => (await deployment.namedMaster()) !== master);
  return settleGroup(deployment);
}

/** Writes if the group gets a writable master, and returns the server that clients are sent to. */
async function writeAfterOutage(deployment, findMaster) {
  if (await happens(SETTLING_MS, async () => deployment.tryWrite(await findMaster())))
    await deployment.writeWithRetries(await findMaster(), WRITES - 1);
  return findMaster();
}

async function crashWithoutSentinels(deployment, { crashes, lines = [] }) {
  const master = await deployment.startServer(lines);
  await deployment.startReplicas(master, 1, lines);
  await deployment.write(master, WRITES, 1);
  for (let crash = 0; crash < crashes; crash++) {
    await master.restart();
    await settle(async () => master, deployment.servers);
    await deployment.write(master, 1, 1);
  }
  return master;
}

/** Takes numbers from the counter of the master that the sentinels name, and writes an order for each. */
async function takeNumbers(deployment, count) {
  const numbers = [];
  while (numbers.length < count) {
    await until(async () => {
      const master = await deployment.namedMaster();
      numbers.push(await master.call('INCR', 'invoice'));
      await deployment.tryWrite(master);
      return true;
    });
    await sleep(WRITE_INTERVAL_MS);
  }
  return numbers;
}

export const ROUTINES = {
  'late-sentinels': {
    title: `The master's machine reboots without its 100 keys, a client writes 1000, and two of three sentinels start ${LATE_MS / 1000} s late`,
    async play(deployment) {
      const [master] = await deployment.startGroup({
        replicas: 1,
        lines: NO_PERSISTENCE,
        settings: SHORT_TIMEOUTS,
      });
      await deployment.write(master, WRITES / 10, 1);
      const late = deployment.sentinels.slice(1);
      await Promise.all([master, ...late].map((member) => member.kill()));
      await Promise.all([master.restart(), deployment.writeWithRetries(master, WRITES), sleep(LATE_MS)]);
      await Promise.all(late.map((sentinel) => sentinel.restart()));
      return settleAfterLateStart(deployment, master);
    },
  },
  'cold-start': {
    title: `Templates start a replica that lacks 50 of 1050 writes as the master, a client writes 1000, and the others start ${LATE_MS / 1000} s late`,
    async play(deployment) {
      const [former, first, other] = await deployment.startGroup({ lines: AOF, settings: SHORT_TIMEOUTS });
      const { sentinels } = deployment;
      await deployment.write(former, WRITES, 2);
      await Promise.all([...sentinels, first].map(shutDown));
      await deployment.write(former, WRITES / 20, 1);
      for (const server of [other, former]) await shutDown(server);
      const { port } = first.address;
      const startPod = (server, sentinel) =>
        Promise.all([
          deployment.startFromTemplate(server, server === first ? AOF : [...AOF, replicaOf(port)]),
          deployment.startFromTemplate(sentinel, monitoring(port, SHORT_TIMEOUTS)),
        ]);
      await Promise.all([
        startPod(first, sentinels[0]),
        deployment.writeWithRetries(first, WRITES),
        sleep(LATE_MS),
      ]);
      await Promise.all([startPod(former, sentinels[1]), startPod(other, sentinels[2])]);
      return settleAfterLateStart(deployment, first);
    },
  },
  'replica-without-role': {
    title: 'A replica restarts without its data and its role, and a client sends it one write',
    async play(deployment) {
      const [master, replica] = await deployment.startGroup({
        lines: NO_PERSISTENCE,
        settings: SHORT_TIMEOUTS,
      });
      await deployment.write(master, WRITES, 2);
      await replica.kill();
      replica.resetDirectory();
      await Promise.all([
        deployment.startFromTemplate(replica, NO_PERSISTENCE),
        until(async () => (await deployment.tryWrite(replica)) || !(await isMaster(replica))),
      ]);
      if (deployment.acknowledged.length === WRITES) deployment.remarks.push('the write is refused');
      return settleGroup(deployment);
    },
  },
  'no-keys': {
    title: 'A group without keys is shut down, and its master does not return (the writes come afterwards)',
    async play(deployment) {
      const [master, ...replicas] = await deployment.startGroup({ settings: SHORT_TIMEOUTS });
      await master.call('RPUSH', 'queue', 'job');
      await master.call('LPOP', 'queue');
      await untilReplicated(master, 2);
      for (const member of [...deployment.sentinels, ...replicas, master]) await shutDown(member);
      // The third sentinel was on the master's machine.
      for (const member of [...replicas, ...deployment.sentinels.slice(0, 2)]) await member.restart();
      await writeAfterOutage(deployment, () => deployment.namedMaster());
      return settle(() => deployment.namedMaster(), replicas);
    },
  },
  'two-names': {
    title:
      'A master that is monitored under two names dies, and clients use the name with the longer timeout',
    async play(deployment) {
      const master = await deployment.startServer();
      const [replica] = await deployment.startReplicas(master, 1);
      const { port } = master.address;
      const slow = { ...SHORT_TIMEOUTS, 'down-after-milliseconds': 9000 };
      await deployment.startSentinels(port, 1, SHORT_TIMEOUTS, monitoring(port, slow, 'second'));
      await deployment.write(master, WRITES, 1);
      await master.kill();
      await untilReplaced(deployment, master);
      return settle(() => deployment.namedMaster('second'), [replica]);
    },
  },
  'crash-loop': {
    title:
      'Without sentinels, the master crashes four times before its first snapshot, and gets one write after each start',
    hasSentinels: false,
    play: (deployment) => crashWithoutSentinels(deployment, { crashes: 4 }),
  },
  'no-persistence': {
    title: 'The same with one crash, and both servers have `save ""`',
    hasSentinels: false,
    play: (deployment) => crashWithoutSentinels(deployment, { crashes: 1, lines: NO_PERSISTENCE }),
  },
  counter: {
    title:
      'A client numbers 2000 writes with `INCR`, and halfway the master crashes and restarts without data',
    async play(deployment) {
      const [master] = await deployment.startGroup();
      const before = await takeNumbers(deployment, WRITES);
      await untilReplicated(master, 2);
      await master.kill();
      const [after] = await Promise.all([takeNumbers(deployment, WRITES), master.restart()]);
      const repeated = 2 * WRITES - new Set([...before, ...after]).size;
      deployment.remarks.push(repeated === 0 ? 'no number twice' : `**${repeated} of the numbers twice**`);
      return settleGroup(deployment);
    },
  },
  'unrelated-aof': {
    title: "An unrelated server loads its AOF at a former master's address (the writes are its own)",
    async play(deployment) {
      const origin = await deployment.startServer(AOF);
      await deployment.write(origin, WRITES);
      await shutDown(origin);
      const [server, successor] = await deployment.startGroup({
        replicas: 1,
        lines: AOF,
        settings: SHORT_TIMEOUTS,
      });
      await server.call('SET', 'cart', '1');
      await untilReplicated(server, 1);
      await server.kill();
      await untilReplaced(deployment, server);
      // The former master's directory is reused, because containers of one image have the same paths.
      server.resetDirectory();
      const [from, to] = [origin, server].map(({ directory }) => join(directory, 'appendonlydir'));
      cpSync(from, to, { recursive: true });
      await server.restart();
      if (await happens(CORRECTION_MS, async () => !(await isMaster(server))))
        await settle(async () => successor, [server]);
      deployment.exclude(origin, successor);
      return server;
    },
  },
  'paused-failover': {
    title: `\`CLIENT PAUSE ${PAUSE_MS} WRITE\` and then \`SENTINEL FAILOVER\`, while a client writes`,
    async play(deployment) {
      const [master] = await deployment.startGroup();
      await deployment.write(master, WRITES, 2);
      const failOver = async () => {
        await master.call('CLIENT', 'PAUSE', `${PAUSE_MS}`, 'WRITE');
        // The failover waits for a hello of each sentinel, because the pause holds that and all later commands on its link.
        await sleep(1.1 * HELLO_INTERVAL_MS);
        const startMs = performance.now();
        await Promise.all([
          deployment.sentinels[0].call('SENTINEL', 'FAILOVER', NAME),
          untilReplaced(deployment, master),
        ]);
        deployment.remarks.push(`a new master after ${((performance.now() - startMs) / 1000).toFixed(1)} s`);
      };
      await Promise.all([deployment.writeUntilRefused(master), failOver()]);
      return settleGroup(deployment);
    },
  },
  'small-volume': {
    title:
      'An isolated master gets 200 writes and is replaced, and its volume has room for only two snapshots',
    async play(deployment) {
      deployment.value = 'x'.repeat(10_000);
      // The backlog is smaller than the 200 writes, so that only a snapshot could save them.
      const lines = ['rdbcompression no', 'repl-backlog-size 1mb'];
      const relay = await deployment.startRelay(() => master.address.port);
      const sizeBytes = 2.6 * WRITES * deployment.value.length;
      const { server: master, copyFiles } = await startOnSmallVolume(deployment, sizeBytes, [
        ...lines,
        `replica-announce-port ${relay.port}`,
      ]);
      await deployment.startReplicas(master, 1, lines, relay.port);
      await deployment.startSentinels(relay.port, 1, SHORT_TIMEOUTS);
      await deployment.write(master, WRITES, 1);
      await master.call('SAVE');
      relay.cut();
      await deployment.write(master, WRITES / 5);
      await untilReplaced(deployment, master);
      relay.isCut = false;
      const successor = await settleGroup(deployment);
      copyFiles();
      return successor;
    },
  },
  'cache-shard': {
    title:
      'Cluster: a cache shard with `cluster-replica-validity-factor 0` stops, and only its replica returns, empty (the writes come afterwards)',
    hasSentinels: false,
    async play(deployment) {
      const lines = [...NO_PERSISTENCE, 'cluster-replica-validity-factor 0', 'cluster-node-timeout 3000'];
      const [[master, replica], [observer]] = await deployment.startCluster([1, 0, 0], lines);
      await master.call('SET', '{b}page', 'cached');
      await untilReplicated(master, 1);
      for (const node of [replica, master]) await shutDown(node);
      rmSync(join(replica.directory, 'dump.rdb'), { force: true });
      await replica.restart();
      return writeAfterOutage(deployment, () => firstShardMaster(deployment, observer));
    },
  },
};
