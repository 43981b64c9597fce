/**
 * The processes of one trial, and the writes that they have acknowledged. The configuration files are those of a Redis
 * deployment, and are the same for every engine, so they are not those of the test topologies.
 */
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { MemberPool } from '../../../dist/apps/topologies/member-pool.js';
import { waitUntil } from '../../../dist/apps/topologies/wait.js';
import { ClientError } from '../../../dist/client/errors.js';
import { ReplyError } from '../../../dist/client/reply.js';
import { platform } from '../support/harness.mjs';

export const HOST = '127.0.0.1';
export const NAME = 'mymaster';
/** The hash tag is in the slots of a cluster's first master. */
export const KEY_PREFIX = '{b}order:';
const SETUP_LIMIT_MS = 90_000;
const POLL_MS = 100;
export const WRITE_INTERVAL_MS = 5;

/** Waits for a step of the setup. An exception counts as false. */
export const until = (condition) =>
  waitUntil(platform, SETUP_LIMIT_MS, async () => {
    if (await condition()) return null;
    await sleep(POLL_MS);
    return String(condition);
  });

/** Whether the condition comes true within the time. Both outcomes are results. */
export async function happens(limitMs, condition) {
  for (const endMs = performance.now() + limitMs; performance.now() < endMs; await sleep(POLL_MS))
    if (await unlessRefused(condition(), false)) return true;
  return false;
}

/** The result of a call, or `fallback` after an error reply or a lost connection. */
export function unlessRefused(call, fallback) {
  return call.catch((error) => {
    if (error instanceof ReplyError || error instanceof ClientError || 'syscall' in error) return fallback;
    throw error;
  });
}

export const every = async (members, test) => (await Promise.all(members.map(test))).every(Boolean);
export const isLinked = async (server) => (await server.info('master_link_status', 'replication')) === 'up';
export const isMaster = async (server) => (await server.info('role', 'replication')) === 'master';
export const replicaOf = (port) => `replicaof ${HOST} ${port}`;

/** The lines with which a sentinel monitors a master. */
export const monitoring = (masterPort, settings = {}, name = NAME) => [
  `sentinel monitor ${name} ${HOST} ${masterPort} 2`,
  ...Object.entries(settings).map(([setting, value]) => `sentinel ${setting} ${name} ${value}`),
];

/** Waits until that many replicas have the writes of the master's shared connection. */
export const untilReplicated = (master, replicas) =>
  until(async () => (await master.call('WAIT', `${replicas}`, '1000')) >= replicas);

export async function shutDown(server) {
  await Promise.all([once(server, 'exit'), unlessRefused(server.call('SHUTDOWN'))]);
}

export class Deployment {
  /** The servers whose data count. */
  servers = [];
  sentinels = [];
  acknowledged = [];
  /** The value of each write. */
  value = 'paid';
  /** Results that the census cannot see, as texts for the cell. */
  remarks = [];
  pool = new MemberPool(platform, SETUP_LIMIT_MS);
  #relays = [];
  #writeCount = 0;

  /**
   * @param column the engines of `servers` and `sentinels`, and further `lines` for all files
   * @param logDirectory gets the logs at the end, unless it is null
   */
  constructor(column, logDirectory) {
    this.column = column;
    this.logDirectory = logDirectory;
  }

  async startServer(lines = [], port = undefined, engine = this.column.servers) {
    const server = await this.#start('server', engine, lines, port);
    this.servers.push(server);
    return server;
  }

  /** Leaves servers out of the census, because they belong to another group than the writes. */
  exclude(...servers) {
    this.servers = this.servers.filter((server) => !servers.includes(server));
  }

  /** Starts replicas of a master, which they reach at `port`, and waits until they are synchronized. */
  async startReplicas(master, count, lines = [], port = master.address.port) {
    const replicas = [];
    await withoutSyncDelay(master, async () => {
      while (replicas.length < count) replicas.push(await this.startServer([...lines, replicaOf(port)]));
      await until(() => every(replicas, isLinked));
    });
    return replicas;
  }

  /** Starts three sentinels, and waits until they know each other and the replicas. */
  async startSentinels(masterPort, replicaCount, settings = {}, furtherLines = []) {
    const lines = [...monitoring(masterPort, settings), ...furtherLines];
    while (this.sentinels.length < 3)
      this.sentinels.push(await this.#start('sentinel', this.column.sentinels, lines));
    const knowsAll = async (sentinel) =>
      (await sentinel.call('INFO', 'sentinel'))
        .match(/slaves=\d+,sentinels=\d+/g)
        .every((counts) => counts === `slaves=${replicaCount},sentinels=3`);
    await until(() => every(this.sentinels, knowsAll));
  }

  /** Returns the master, and then its replicas. */
  async startGroup({ replicas = 2, lines = [], settings = {} } = {}) {
    const master = await this.startServer(lines);
    const others = await this.startReplicas(master, replicas, lines);
    await this.startSentinels(master.address.port, replicas, settings);
    return [master, ...others];
  }

  /** Starts three masters with these numbers of replicas. Returns each shard, with its master first. */
  async startCluster(replicaCounts, lines = []) {
    const shards = [];
    for (const [index, count] of replicaCounts.entries()) {
      const nodes = [];
      while (nodes.length <= count) nodes.push(await this.startServer(['cluster-enabled yes', ...lines]));
      const [first, next] = [index, index + 1].map((n) => Math.round((n * 16_384) / replicaCounts.length));
      await nodes[0].call('CLUSTER', 'SET-CONFIG-EPOCH', `${index + 1}`);
      await nodes[0].call('CLUSTER', 'ADDSLOTSRANGE', `${first}`, `${next - 1}`);
      shards.push(nodes);
    }
    for (const node of this.servers.slice(1))
      await node.call('CLUSTER', 'MEET', HOST, `${this.servers[0].address.port}`);
    // A master whose slots become known after the first replica would attract a migrating one.
    const isServing = async (node) => (await node.call('CLUSTER', 'INFO')).includes('cluster_state:ok');
    await until(() => every(this.servers, isServing));
    for (const [master, ...replicas] of shards) {
      const id = await master.call('CLUSTER', 'MYID');
      await withoutSyncDelay(master, async () => {
        for (const replica of replicas) await until(() => replica.call('CLUSTER', 'REPLICATE', id));
        await until(() => every(replicas, isLinked));
      });
    }
    const replicaCount = this.servers.length - shards.length;
    const isReady = async (node) =>
      (await isServing(node)) &&
      (await node.call('CLUSTER', 'NODES')).match(/slave/g)?.length === replicaCount;
    await until(() => every(this.servers, isReady));
    return shards;
  }

  /** Forwards the connections to `port` to the port that `target` returns, unless the relay `isCut`. */
  async startRelay(target) {
    const sockets = new Set();
    const listener = createServer((incoming) => {
      if (relay.isCut) return void incoming.destroy();
      const pair = [incoming, connect(target(), HOST)];
      for (const [index, socket] of pair.entries()) {
        const end = () => pair.forEach((each) => sockets.delete(each.destroy()));
        sockets.add(socket.setNoDelay().on('error', end).on('close', end));
        socket.pipe(pair[1 - index]);
      }
    });
    const cut = () => {
      relay.isCut = true;
      for (const socket of sockets) socket.destroy();
    };
    const relay = { port: await this.pool.freePort(), isCut: false, cut, listener };
    await once(listener.listen(relay.port, HOST), 'listening');
    this.#relays.push(relay);
    return relay;
  }

  /** Starts a stopped member with a new configuration file, as a template makes it. Its other files stay. */
  async startFromTemplate(member, lines) {
    writeFileSync(
      member.configurationFile,
      `${this.#configuration(member.address.port, lines).join('\n')}\n`,
    );
    await member.restart();
  }

  /** The server that the first sentinel names. */
  async namedMaster(name = NAME) {
    const [, port] = await this.sentinels[0].call('SENTINEL', 'GET-MASTER-ADDR-BY-NAME', name);
    return this.servers.findLast(({ address }) => address.port === Number(port));
  }

  /** Writes keys, and waits until that many replicas have them. */
  async write(master, count, replicas = 0) {
    await Promise.all(Array.from({ length: count }, () => this.#set(master)));
    await untilReplicated(master, replicas);
  }

  /** Sends one write, and returns whether it was acknowledged. */
  tryWrite(server) {
    return unlessRefused(this.#set(server), false);
  }

  /** Writes keys one by one, and repeats a write that fails, as an application does. */
  async writeWithRetries(server, count) {
    for (let written = 0; written < count; written++) await until(() => this.tryWrite(server));
  }

  /** Writes on one connection, as client libraries do, until the first error or until `isDone`. */
  async writeUntilRefused(server, isDone = () => false) {
    const connection = await server.openConnection(SETUP_LIMIT_MS);
    const endMs = performance.now() + SETUP_LIMIT_MS;
    while (!isDone() && (await this.tryWrite(connection))) {
      if (performance.now() > endMs) throw new Error(`${server.name} never stops taking writes`);
      await sleep(WRITE_INTERVAL_MS);
    }
    connection.close();
  }

  async close() {
    for (const { cut, listener } of this.#relays) {
      cut();
      listener.close();
    }
    try {
      if (this.logDirectory !== null) this.#keepLogs();
    } finally {
      await this.pool.close();
    }
  }

  #keepLogs() {
    mkdirSync(this.logDirectory, { recursive: true });
    for (const member of this.pool.members)
      writeFileSync(join(this.logDirectory, `${member.name}-${member.role}.log`), member.readLog());
  }

  async #set(connection) {
    const key = `${KEY_PREFIX}${this.#writeCount++}`;
    await connection.call('SET', key, this.value);
    this.acknowledged.push(key);
    return true;
  }

  #configuration(port, lines) {
    return [
      `port ${port}`,
      `bind ${HOST}`,
      'dir .',
      'logfile member.log',
      ...lines,
      ...(this.column.lines ?? []),
    ];
  }

  async #start(role, engine, lines, givenPort) {
    const port = givenPort ?? (await this.pool.freePort());
    const configuration = this.#configuration(port, lines);
    return this.pool.start(engine, [], { role, address: { host: HOST, port }, configuration });
  }
}

/** Saves the setup the delay of the first synchronization. */
async function withoutSyncDelay(master, synchronize) {
  const [name, value] = await master.call('CONFIG', 'GET', 'repl-diskless-sync-delay');
  await master.call('CONFIG', 'SET', name, '0');
  await synchronize();
  await master.call('CONFIG', 'SET', name, value);
}
