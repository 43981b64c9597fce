/** The rows of the table. Each `play` sets up a deployment, causes its fault, and returns the final master. */
import { appendFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { happens, isLinked, isMaster, NAME, shutDown, unlessRefused, until } from './deployment.mjs';
import { ROUTINES } from './routines.mjs';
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

/** The permissions that Redis's documentation gives to sentinels. */
const SENTINEL_ACL =
  'allchannels +multi +slaveof +ping +exec +subscribe +config|rewrite +role +publish +info +client|setname +client|kill +script|kill';

/** A supervisor restarts the crashed master immediately, at a random phase of the periodic work of the others. */
export async function restartMaster(deployment, { hasSnapshot = false, lines = [] } = {}) {
  const [master] = await deployment.startGroup({ lines });
  if (hasSnapshot) {
    await deployment.write(master, WRITES / 10);
    await master.call('SAVE');
  }
  await deployment.write(master, WRITES - deployment.acknowledged.length, 2);
  await sleep(Math.random() * 2000);
  await master.restart();
  return settleGroup(deployment);
}

async function failOverManually(deployment, options) {
  const [master] = await deployment.startGroup(options);
  await deployment.write(master, WRITES, 2);
  const writing = deployment.writeUntilRefused(master);
  await Promise.all([writing, until(() => deployment.sentinels[0].call('SENTINEL', 'FAILOVER', NAME))]);
  await until(async () => (await deployment.namedMaster()) !== master);
  return settleGroup(deployment);
}

export const SITUATIONS = {
  'empty-restart': {
    title: 'The master crashes, and restarts immediately without data',
    play: (deployment) => restartMaster(deployment),
  },
  'old-snapshot': {
    title: 'The master crashes, and restarts immediately from an old snapshot',
    play: (deployment) => restartMaster(deployment, { hasSnapshot: true }),
  },
  'manual-failover': {
    title: '`SENTINEL FAILOVER` while a client writes',
    play: (deployment) => failOverManually(deployment),
  },
  'manual-failover-acl': {
    title: "The same, and the sentinels have the ACL of Redis's documentation",
    play: (deployment) =>
      failOverManually(deployment, {
        lines: [`user sentinel on >secret ${SENTINEL_ACL}`],
        settings: { 'auth-user': 'sentinel', 'auth-pass': 'secret' },
      }),
  },
  'stale-master': {
    title: 'Both servers are down, and the former master returns first',
    async play(deployment) {
      const options = { replicas: 1, lines: ['appendonly yes'], settings: SHORT_TIMEOUTS };
      const [former, successor] = await deployment.startGroup(options);
      await deployment.write(former, WRITES / 10, 1);
      await shutDown(former);
      await untilReplaced(deployment, former);
      await deployment.write(successor, WRITES - WRITES / 10);
      await sleep(3000);
      await shutDown(successor);
      await until(async () => (await deployment.sentinels[0].call('INFO', 'sentinel')).includes('odown'));
      await former.restart();
      await happens(CORRECTION_MS, async () => (await deployment.namedMaster()) === former);
      await successor.restart();
      return settleGroup(deployment);
    },
  },
  'reused-address': {
    title: "An unrelated master gets a lost replica's address (the writes are those of its group)",
    async play(deployment) {
      const [master, lost] = await deployment.startGroup({ replicas: 1, settings: SHORT_TIMEOUTS });
      await master.call('SET', 'cart', '1');
      await lost.kill();
      const unrelated = await deployment.startServer([], lost.address.port);
      await deployment.write(unrelated, WRITES);
      const [replica] = await deployment.startReplicas(unrelated, 1);
      if (await happens(CORRECTION_MS, async () => !(await isMaster(unrelated))))
        await settle(async () => master, [unrelated, replica]);
      deployment.exclude(master);
      return unrelated;
    },
  },
  'second-address': {
    title: 'A replica announces an address that leads to the master, as behind NAT',
    async play(deployment) {
      const master = await deployment.startServer();
      const { port } = await deployment.startRelay(() => master.address.port);
      await deployment.startReplicas(master, 1, [`replica-announce-port ${port}`]);
      await deployment.write(master, WRITES, 1);
      await deployment.startSentinels(master.address.port, 1);
      await happens(CORRECTION_MS, async () => !(await isMaster(master)));
      return master;
    },
  },
  'returning-master': {
    title: 'A replaced master returns, and a client with its address writes to it',
    async play(deployment) {
      const [former] = await deployment.startGroup({ lines: ['appendonly yes'], settings: SHORT_TIMEOUTS });
      await deployment.write(former, WRITES, 2);
      await former.kill();
      await untilReplaced(deployment, former);
      await settle(() => deployment.namedMaster(), deployment.servers.slice(1));
      await former.restart();
      await deployment.writeUntilRefused(former);
      return settleGroup(deployment);
    },
  },
  partition: {
    title: 'A partition isolates the master with a client until it has been replaced',
    async play(deployment) {
      const relay = await deployment.startRelay(() => master.address.port);
      const master = await deployment.startServer([`replica-announce-port ${relay.port}`]);
      await deployment.startReplicas(master, 2, [], relay.port);
      await deployment.startSentinels(relay.port, 2, SHORT_TIMEOUTS);
      await deployment.write(master, WRITES, 2);
      relay.cut();
      const healing = untilReplaced(deployment, master).then(() => (relay.isCut = false));
      await Promise.all([healing, deployment.writeUntilRefused(master, () => !relay.isCut)]);
      return settleGroup(deployment);
    },
  },
  appendonly: {
    title: '`appendonly yes` is added to a stopped server with a snapshot',
    hasSentinels: false,
    async play(deployment) {
      const server = await deployment.startServer();
      await deployment.write(server, WRITES);
      await shutDown(server);
      appendFileSync(server.configurationFile, 'appendonly yes\n');
      await server.restart();
      await shutDown(server);
      await server.restart();
      return server;
    },
  },
  'cluster-restart': {
    title: 'Cluster: a master crashes, and restarts immediately without data',
    hasSentinels: false,
    async play(deployment) {
      const [shard, [observer]] = await deployment.startCluster([1, 0, 0]);
      await deployment.write(shard[0], WRITES, 1);
      await shard[0].restart();
      const master = await settle(() => firstShardMaster(deployment, observer), shard);
      await happens(SETTLING_MS, async () => (await master.call('CLUSTER', 'INFO')).includes('state:ok'));
      return master;
    },
  },
  'replica-migration': {
    title: 'Cluster: a shard fails while its last replica is due to migrate',
    hasSentinels: false,
    async play(deployment) {
      const shards = await deployment.startCluster([2, 1, 0], ['cluster-node-timeout 8000']);
      const [[master, ...replicas], [, lost], [observer]] = shards;
      await deployment.write(master, WRITES, 2);
      // The replica with the smallest id migrates.
      const [firstId, secondId] = await Promise.all(replicas.map((each) => each.call('CLUSTER', 'MYID')));
      const [survivor, other] = firstId < secondId ? replicas : replicas.toReversed();
      await lost.kill();
      await until(async () => (await survivor.call('CLUSTER', 'NODES')).includes('slave,fail '));
      await sleep(1000);
      await Promise.all([master.kill(), other.kill()]);
      if ((await survivor.info('master_port', 'replication')) !== `${master.address.port}`)
        throw new Error('The replica has migrated before the fault. Use a lower --concurrency.');
      await happens(SETTLING_MS, async () => {
        if ((await survivor.call('DBSIZE')) === 0) return isLinked(survivor);
        const isServing = (await unlessRefused(survivor.call('SET', '{b}probe', '1'), null)) === 'OK';
        return isServing && (await firstShardMaster(deployment, observer)) === survivor;
      });
      return firstShardMaster(deployment, observer);
    },
  },
  ...ROUTINES,
};
