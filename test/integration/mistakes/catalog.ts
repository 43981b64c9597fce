/** Mistakes that people have made with sentinels and clusters. Each names a public thread that shows or explains it. */
import { copyFileSync, mkdirSync, rmSync } from 'node:fs';
import type { Member } from '../../../src/apps/topologies/member.js';
import type { Health } from '../../../src/operations/monitoring/model/status.js';
import { addressOf } from '../../support/monitoring.js';
import { AUTH_PASS, LOGINS, NAME, PASSWORD, wordsOf, type Deployment } from './deployment.js';

export interface Mistake {
  readonly thread: string;
  readonly make: (deployment: Deployment) => Promise<unknown>;
  /** Matches the first line. */
  readonly cause: RegExp;
  readonly health: Health;
  /** If it differs, because stock sentinels lack a protection. */
  readonly healthOfRedis?: Health;
  /** The instances that the cause may name. Default: any. */
  readonly culprits?: (deployment: Deployment) => readonly Member[];
}

const REDIS = 'https://github.com/redis/redis/issues';
const SENTINEL_USER = [`sentinel auth-user ${NAME} watcher`, AUTH_PASS];
const MONITORING = '+ping +info +publish +subscribe +multi +exec +client +config|rewrite +script|kill';
const ID = 'a'.repeat(40);

const sentinelsOf = ({ sentinels }: Deployment) => sentinels;
const masterOf = ({ servers }: Deployment) => servers.slice(0, 1);
const replicasOf = ({ servers }: Deployment) => servers.slice(1);

export const MISTAKES: Readonly<Record<string, Mistake>> = {
  'auth-pass is missing': {
    thread: `${REDIS}/5410`,
    make: (it) => it.startGroup({ servers: LOGINS }),
    cause: /auth-pass/,
    health: 'at-risk',
    culprits: sentinelsOf,
  },
  'auth-pass is lost when one sentinel monitors the master anew': {
    thread: `${REDIS}/9183`,
    make: async (it) => {
      await it.startGroup({ servers: LOGINS, sentinels: [AUTH_PASS] });
      await it.untilInfo(it.sentinels[0], /sentinels=3/);
      await it.sentinels[2].call('SENTINEL', 'REMOVE', NAME);
      await it.sentinels[2].call('SENTINEL', 'MONITOR', NAME, ...wordsOf(it.servers[0]).split(' '), '2');
      await it.sentinels[2].call('SENTINEL', 'SET', NAME, 'down-after-milliseconds', '4000');
    },
    cause: /auth-pass/,
    health: 'healthy',
    healthOfRedis: 'at-risk',
    culprits: ({ sentinels }) => [sentinels[2]],
  },
  'the master has no masterauth': {
    thread: `${REDIS}/9009`,
    make: (it) =>
      it.startGroup({ servers: (index) => LOGINS.slice(0, index === 0 ? 1 : 2), sentinels: [AUTH_PASS] }),
    cause: /master has no masterauth/,
    health: 'healthy',
    culprits: masterOf,
  },
  'the replicas have no masterauth': {
    thread: `${REDIS}/9009`,
    make: (it) => it.startGroup({ servers: LOGINS.slice(0, 1), sentinels: [AUTH_PASS], linkedCount: 0 }),
    cause: /no masterauth/,
    health: 'at-risk',
  },
  'only the master has requirepass': {
    thread: `${REDIS}/2025`,
    make: (it) =>
      it.startGroup({ servers: (index) => LOGINS.slice(index === 0 ? 0 : 1), sentinels: [AUTH_PASS] }),
    cause: /requirepass/,
    health: 'healthy',
    culprits: replicasOf,
  },
  'the replicas have another password': {
    thread: 'https://github.com/bitnami/bitnami-docker-redis-sentinel/issues/24',
    make: (it) =>
      it.startGroup({
        servers: (index) => [...LOGINS, ...(index === 0 ? [] : ['requirepass other'])],
        sentinels: [AUTH_PASS],
      }),
    cause: /another password/,
    health: 'at-risk',
    culprits: replicasOf,
  },
  'the sentinels have different passwords': {
    thread: `${REDIS}/1904`,
    make: (it) => it.startGroup({ sentinels: (index) => (index === 0 ? [] : [`requirepass own-${index}`]) }),
    cause: /sentinel-pass/,
    health: 'at-risk',
    culprits: ({ sentinels }) => sentinels.slice(1),
  },
  "the sentinels' user lacks the hello channel": {
    thread: 'https://github.com/valkey-io/valkey/issues/744',
    make: (it) =>
      it.startGroup({
        servers: [`user watcher on >${PASSWORD} ${MONITORING} +slaveof`],
        sentinels: SENTINEL_USER,
      }),
    cause: /lacks &__sentinel__:hello/,
    health: 'at-risk',
    culprits: ({ servers }) => servers,
  },
  "the sentinels' user has +replicaof instead of +slaveof": {
    thread: 'https://github.com/redis/redis/pull/14923',
    make: (it) =>
      it.startGroup({
        servers: [`user watcher on >${PASSWORD} allchannels ${MONITORING} +replicaof`],
        sentinels: SENTINEL_USER,
      }),
    cause: /ACL user may not promote/,
    health: 'at-risk',
    culprits: replicasOf,
  },
  'the sentinel-user may not ask for votes': {
    thread: `${REDIS}/9772`,
    make: (it) =>
      it.startGroup({
        sentinels: [
          `user peer on >${PASSWORD} allchannels +ping +info +publish +client +sentinel|myid +sentinel|master`,
          ...['sentinel sentinel-user peer', `sentinel sentinel-pass ${PASSWORD}`],
        ],
      }),
    cause: /sentinel-user/,
    health: 'at-risk',
    culprits: sentinelsOf,
  },
  'SLAVEOF and CONFIG are renamed': {
    thread: `${REDIS}/2733`,
    make: (it) =>
      it.startGroup({
        servers: [
          'rename-command CONFIG hidden-1',
          'rename-command SLAVEOF hidden-2',
          'rename-command REPLICAOF hidden-3',
        ],
      }),
    cause: /renamed/,
    health: 'at-risk',
    culprits: replicasOf,
  },
  'each sentinel monitors the server on its own host': {
    thread: `${REDIS}/12531`,
    make: async (it) => {
      await it.startGroup({ monitor: (index, servers) => `${NAME} ${wordsOf(servers[index])} 2` });
    },
    cause: /monitor a replica/,
    health: 'at-risk',
    culprits: ({ sentinels }) => sentinels.slice(1),
  },
  'the master was made a replica by hand': {
    thread: `${REDIS}/926`,
    make: (it) => it.startGroup({ monitor: (_, servers) => `${NAME} ${wordsOf(servers[1])} 2` }),
    cause: /monitor a replica/,
    health: 'down',
    culprits: sentinelsOf,
  },
  'the sentinels start with different masters': {
    thread: `${REDIS}/12271`,
    make: async (it) => {
      for (let count = 0; count < 2; count++) await it.startServer([]);
      await it.startSentinels({ monitor: (index, servers) => `${NAME} ${wordsOf(servers[index % 2])} 2` });
      it.flags.push('--sentinel', addressOf(it.sentinels[1].address));
    },
    cause: /2 different masters/,
    health: 'at-risk',
  },
  'each sentinel has its own name for the master': {
    thread: 'https://github.com/sous-chefs/redisio/issues/161',
    make: (it) => it.startGroup({ monitor: (index, [master]) => `sentinel-${index} ${wordsOf(master)} 2` }),
    cause: /another name/,
    health: 'at-risk',
  },
  'sentinel.conf was copied with its myid': {
    thread: `${REDIS}/4652`,
    make: (it) => it.startGroup({ sentinels: [`sentinel myid ${ID}`] }),
    cause: /same id/,
    health: 'at-risk',
    culprits: sentinelsOf,
  },
  'the monitored address is one at which nothing listens': {
    thread: 'https://github.com/microsoftarchive/redis/issues/162',
    make: async (it) => {
      const port = await it.freePort();
      await it.startSentinels({ monitor: () => `${NAME} 127.0.0.1 ${port} 2`, sentinelCount: 1 });
    },
    cause: /monitored address/,
    health: 'down',
  },
  'the only sentinel has a quorum of 2': {
    thread: 'https://github.com/bitnami/containers/issues/53232',
    make: (it) => it.startGroup({ sentinelCount: 1 }),
    cause: /quorum is higher/,
    health: 'at-risk',
  },
  'one of two sentinels is down, with a quorum of 1': {
    thread: `${REDIS}/2284`,
    make: async (it) => {
      await it.startGroup({ sentinelCount: 2, monitor: (_, [master]) => `${NAME} ${wordsOf(master)} 1` });
      await it.untilInfo(it.sentinels[0], /sentinels=2/);
      await it.sentinels[1].kill();
    },
    cause: /is down/,
    health: 'at-risk',
    culprits: ({ sentinels }) => [sentinels[1]],
  },
  'replaced sentinels are never forgotten': {
    thread: 'https://github.com/OT-CONTAINER-KIT/redis/pull/73',
    make: async (it) => {
      const ports = [await it.freePort(), await it.freePort(), await it.freePort()];
      const known = ports.map(
        (port, index) => `sentinel known-sentinel ${NAME} 127.0.0.1 ${port} ${`${index}`.repeat(40)}`,
      );
      await it.startGroup({ sentinels: known });
    },
    cause: /still count for the majority/,
    health: 'at-risk',
  },
  'every replica has the priority 0': {
    thread: `${REDIS}/1893`,
    make: (it) => it.startGroup({ servers: ['replica-priority 0'] }),
    cause: /replica-priority 0/,
    health: 'at-risk',
  },
  'the replicas announce ports behind NAT': {
    thread: `${REDIS}/6218`,
    make: async (it) => {
      const ports = [await it.freePort(), await it.freePort(), await it.freePort()];
      await it.startGroup({ servers: (index) => [`replica-announce-port ${ports[index]}`] });
    },
    cause: /replica announces an address/,
    health: 'at-risk',
  },
  'the replicas in containers all announce one address': {
    thread: `${REDIS}/2335`,
    make: async (it) => {
      await it.startGroup({
        servers: (index) => (index === 2 ? [`replica-announce-port ${it.servers[1].address.port}`] : []),
      });
    },
    cause: /announces the address of another server/,
    health: 'healthy',
  },
  'the sentinels announce ports behind NAT': {
    thread: 'https://github.com/redis/redis/pull/1908',
    make: async (it) => {
      const ports = [await it.freePort(), await it.freePort(), await it.freePort()];
      await it.startGroup({ sentinels: (index) => [`sentinel announce-port ${ports[index]}`] });
    },
    cause: /sentinel announces an address/,
    health: 'at-risk',
  },
  'the sentinels lack tls-replication': {
    thread: 'https://github.com/OT-CONTAINER-KIT/redis-operator/issues/1055',
    make: async (it) => {
      const [port, sentinelPort] = [await it.freePort(), await it.freePort()];
      await it.startServer(it.tlsLines(port));
      await it.startServer([
        ...it.tlsLines(await it.freePort()),
        'tls-replication yes',
        `replicaof 127.0.0.1 ${port}`,
      ]);
      await it.servers[0].call('CONFIG', 'SET', 'tls-replication', 'yes');
      await it.startSentinels({
        monitor: () => `${NAME} 127.0.0.1 ${port} 1`,
        sentinelCount: 1,
        sentinels: it.tlsLines(sentinelPort),
      });
      it.flags.splice(
        0,
        Infinity,
        '--sentinel',
        `127.0.0.1:${sentinelPort}`,
        '--tls',
        '--cacert',
        `${it.directory}/ca.pem`,
      );
    },
    cause: /TLS port/,
    health: 'at-risk',
  },
  'only the servers use TLS': {
    thread: `${REDIS}/8789`,
    make: async (it) => {
      const port = await it.freePort();
      await it.startServer(it.tlsLines(port));
      await it.startSentinels({ monitor: () => `${NAME} 127.0.0.1 ${port} 1`, sentinelCount: 1 });
    },
    cause: /TLS port/,
    health: 'down',
  },
  'min-replicas-to-write is too high': {
    thread: `${REDIS}/3031`,
    make: (it) => it.startGroup({ servers: ['min-replicas-to-write 3'] }),
    cause: /min-replicas-to-write/,
    health: 'down',
  },
  'min-replicas-to-write leaves no room for a failover': {
    thread: 'https://github.com/redisson/redisson/pull/5875',
    make: (it) => it.startGroup({ servers: ['min-replicas-to-write 2'] }),
    cause: /min-replicas-to-write/,
    health: 'at-risk',
  },
  'the cluster bus port is announced wrongly': {
    thread: `${REDIS}/5406`,
    make: async (it) => {
      await it.startCluster();
      await it.servers[3].call('CONFIG', 'SET', 'cluster-announce-bus-port', String(await it.freePort()));
    },
    cause: /cluster bus/,
    health: 'at-risk',
    culprits: ({ servers }) => [servers[3]],
  },
  'a node never joins the cluster': {
    thread: `${REDIS}/13268`,
    make: async (it) => it.flags.push('--cluster', addressOf((await it.startNode()).address)),
    cause: /not joined/,
    health: 'down',
  },
  'some slots are not covered': {
    thread: `${REDIS}/2776`,
    make: async (it) => {
      await it.startCluster();
      for (const node of it.servers) await node.call('CLUSTER', 'DELSLOTS', '7');
    },
    cause: /not covered/,
    health: 'down',
  },
  'a resharding was interrupted': {
    thread: `${REDIS}/1616`,
    make: async (it) => {
      await it.startCluster();
      await it.servers[0].call(
        'CLUSTER',
        'SETSLOT',
        '5',
        'MIGRATING',
        String(await it.servers[1].call('CLUSTER', 'MYID')),
      );
    },
    cause: /open slots/,
    health: 'healthy',
    culprits: masterOf,
  },
  'only one master has slots': {
    thread: `${REDIS}/6424`,
    make: (it) => it.startCluster([], 1),
    cause: /only 1 master with slots/,
    health: 'at-risk',
  },
  'the nodes have requirepass and no masterauth': {
    thread: `${REDIS}/9009`,
    make: (it) => it.startCluster(LOGINS.slice(0, 1)),
    cause: /no masterauth/,
    health: 'at-risk',
  },
  'nodes.conf was copied': {
    thread: `${REDIS}/3091`,
    make: async (it) => {
      await it.startCluster();
      const original = it.servers[3];
      await original.call('CLUSTER', 'SAVECONFIG');
      mkdirSync(`${it.directory}/copy`);
      copyFileSync(`${original.directory}/nodes.conf`, `${it.directory}/copy/nodes.conf`);
      const copy = await it.startNode([`cluster-config-file ${it.directory}/copy/nodes.conf`]);
      it.flags.push(...[original, copy].flatMap(({ address }) => ['--cluster', addressOf(address)]));
    },
    cause: /same id/,
    health: 'at-risk',
    culprits: ({ servers }) => [servers[3], servers[6]],
  },
  'a node restarts without its nodes.conf': {
    thread: `${REDIS}/2889`,
    make: async (it) => {
      await it.startCluster();
      const node = it.servers[3];
      await it.untilInfo(node, /master_link_status:up/);
      await node.kill();
      rmSync(`${node.directory}/nodes.conf`);
      await node.restart();
    },
    cause: /nodes\.conf/,
    health: 'at-risk',
  },
};
