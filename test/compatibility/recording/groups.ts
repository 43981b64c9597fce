/**
 * Records the directories of servers whose files say something about other servers: positions in the replication stream, the
 * members of a durable group, and slots that are being imported. Each function writes one directory for each server into
 * `target`, and returns a description of the contents.
 */
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import {
  startCluster,
  startSentinelTopology,
  type SentinelTopologyOptions,
  type StartedSentinelTopology,
  type TopologyMember,
} from '#built/index.js';
import { PROTOCOL_VERSION } from '#built/failover/protocol-version.js';

export type Server = Pick<TopologyMember, 'call' | 'host' | 'port'>;

const DIRECTIVES = ['appendonly yes', 'appendfsync always', 'enable-debug-command yes'];
/** A server answers to this term without a promise. */
const NO_TERM = `0.${'0'.repeat(40)}`;

/** A master and a replica, with position marks in their logs and a position in their snapshots. */
export async function recordReplication(target: string, work: string): Promise<object> {
  const topology = await startServers({ dir: work, replicas: 1 });
  try {
    const [master, replica] = topology.servers;
    await until(() => hasCompleteLog(replica));
    await write(master, 'first');
    await master.call('SELECT', 5);
    await write(master, 'second');
    await until(async () => (await offsetOf(replica)) === (await offsetOf(master)));
    for (const server of topology.servers) await server.call('SAVE');
    copyMembers(work, target, topology.servers);
    return {
      digest: await master.call('DEBUG', 'DIGEST'),
      replicationId: await info(master, 'master_replid'),
      offset: await offsetOf(master),
    };
  } finally {
    await topology.stop();
  }
}

/**
 * A master whose AOF is the backlog of an absent replica. The missed stream has every kind of backlog annotation: it spans a
 * rewrite, a message and a change of the replication id.
 */
export async function recordDiskBacklog(target: string, work: string): Promise<object> {
  const topology = await startServers({ dir: work, replicas: 1 });
  try {
    const [master, replica] = topology.servers;
    await until(() => hasCompleteLog(replica));
    await write(master, 'received');
    await master.call('WAITAOF', 1, 1, 0);
    await replica.kill();
    await write(master, 'missed');
    await master.call('PUBLISH', 'news', 'message '.repeat(20));
    await master.call('BGREWRITEAOF');
    await until(() => hasCompleteLog(master));
    await write(master, 'rewritten');
    await master.kill();
    await master.restart();
    await master.call('SELECT', 5);
    await write(master, 'restarted');
    copyMembers(work, target, topology.servers);
    return { digest: await master.call('DEBUG', 'DIGEST') };
  } finally {
    await topology.stop();
  }
}

/** The three servers of a durable group, after a change of its master. */
export async function recordDurableGroup(target: string, work: string): Promise<object> {
  const topology = await startServers({ dir: work, durable: true });
  try {
    const { servers } = topology;
    const [first, master, third] = servers;
    await write(first, 'first');
    await first.call('FAILOVER', 'TO', master.host, master.port);
    await until(async () => (await info(master, 'durable_state')) === 'leading');
    await third.call('REPLICAOF', master.host, master.port);
    await until(async () => (await info(master, 'durable_survives_failure')) === '1');
    for (const server of servers) await until(() => hasCompleteLog(server));
    await write(master, 'second');
    for (const server of servers)
      await until(async () => (await offsetOf(server)) === (await offsetOf(master)));
    for (const server of servers) await server.call('CONFIG', 'REWRITE');
    copyMembers(work, target, servers);
    return {
      digest: await master.call('DEBUG', 'DIGEST'),
      master: master.name,
      group: await info(master, 'durable_group'),
      term: Number(await info(master, 'durable_term')),
      servers: servers.map(({ name }) => name),
    };
  } finally {
    await topology.stop();
  }
}

/** The answers and files of a master and two replicas, and the records in the stream while one replica restarts. */
export async function recordDurableMessages(work: string): Promise<object> {
  const topology = await startServers({ dir: work, durable: true });
  const [master, replica, restarted] = topology.servers;
  const listener = connect(master.port, master.host, () => listener.write('PSYNC ? -1\r\n'));
  let stream = '';
  listener.on('data', (chunk: Buffer) => (stream += chunk.latin1Slice()));
  const ofEach = async (read: (server: TopologyMember) => unknown): Promise<object> =>
    Object.fromEntries(
      await Promise.all(
        Object.entries({ master, replica, restarted }).map(
          async ([role, server]): Promise<[string, unknown]> => [role, await read(server)],
        ),
      ),
    );
  const records = () => stream.match(/^\{"group".*\}(?=\r)/gm) ?? [];
  const lastRecord = () => JSON.parse(records().at(-1)!) as { version: number; away?: unknown[] };
  const answerOf = async (server: Server): Promise<string> =>
    String(await server.call('REPLCONF', 'PREPARE', NO_TERM, 'PROTOCOL', String(PROTOCOL_VERSION)));
  try {
    await write(master, 'first');
    await until(async () => stream.includes('REDIS'));
    await restarted.kill();
    const isOneAway = () => records().length > 0 && (lastRecord().away ?? []).length > 0;
    await until(isOneAway);
    await restarted.restart();
    await until(() => !isOneAway());
    for (const server of topology.servers)
      await until(
        async () => (JSON.parse(await answerOf(server)) as { record: string }).record === records().at(-1),
      );
    const fileOf = ({ name }: TopologyMember): string =>
      readFileSync(join(work, name, 'durable-group.json'), 'utf8');
    const { version } = lastRecord();
    await until(async () =>
      topology.servers.every(
        (server) =>
          (JSON.parse(fileOf(server)) as { record: { version: number } }).record.version === version,
      ),
    );
    return { records: records(), answers: await ofEach(answerOf), files: await ofEach(fileOf) };
  } finally {
    listener.destroy();
    await topology.stop();
  }
}

/**
 * A cluster node with all kinds of import marks: it has taken one slot, has given one away, and is in the middle of the import of
 * a third.
 */
export async function recordImport(target: string, work: string): Promise<object> {
  const options = { processes: true, dir: work, replicas: 0, nodeTimeoutMs: 15_000 };
  const cluster = await startCluster({ ...options, directives: DIRECTIVES });
  try {
    // The first two tags are in slots of the source, the others in slots of the node.
    const [taken, open, given, kept] = ['{b}', '{f}', '{c}', '{g}'];
    const source = await cluster.master(taken);
    const node = await cluster.master(kept);
    for (const tag of [taken, open, given, kept]) await write(await cluster.master(tag), tag);
    await moveSlot(source, node, taken);
    await moveSlot(node, source, given);
    await until(async () => logOf(work, node).includes('dropped '));
    const digest = await node.call('DEBUG', 'DIGEST');

    // The delay leaves time to stop the source between its keys and the end of the move.
    cluster.slow(node, 500);
    const openSlot = await beginMove(source, node, open);
    await until(async () => logOf(work, node).includes(`${open}:list`));
    source.pause();
    await node.call('SAVE');
    copyMembers(work, target, [node]);
    return { name: node.name, digest, openSlot, nodes: await node.call('CLUSTER', 'NODES') };
  } finally {
    await cluster.stop();
  }
}

/** Neither PINGs nor messages of a sentinel go into the stream, so that the offsets stand still while the files are copied. */
async function startServers(options: SentinelTopologyOptions): Promise<StartedSentinelTopology> {
  const directives = [...DIRECTIVES, 'repl-ping-replica-period 3600'];
  const topology = await startSentinelTopology({ ...options, processes: true, sentinels: 1, directives });
  await topology.sentinels[0].kill();
  return topology;
}

async function beginMove(source: Server, target: Server, tag: string): Promise<number> {
  const slot = Number(await source.call('CLUSTER', 'KEYSLOT', tag));
  const targetId = String(await target.call('CLUSTER', 'MYID'));
  await source.call('CLUSTER', 'MIGRATESLOTS', 'SLOTSRANGE', slot, slot, 'NODE', targetId);
  return slot;
}

async function moveSlot(source: Server, target: Server, tag: string): Promise<void> {
  await beginMove(source, target, tag);
  await until(async () => {
    const moves = (await source.call('CLUSTER', 'GETSLOTMIGRATIONS')) as string[][];
    return moves.every((fields) => fields[fields.indexOf('state') + 1] === 'success');
  });
}

async function write(server: Server, prefix: string): Promise<void> {
  for (let count = 0; count < 3; count++) await server.call('INCR', `${prefix}:counter`);
  await server.call('RPUSH', `${prefix}:list`, 'a', 'b', 'c');
}

function logOf(work: string, { name }: TopologyMember): string {
  return readFileSync(join(work, name, 'appendonlydir', 'appendonly.aof.1.incr.aof'), 'latin1');
}

function copyMembers(work: string, target: string, members: readonly TopologyMember[]): void {
  for (const { name } of members) {
    const filter = (path: string): boolean => !/\.(log|lock)$/.test(path);
    cpSync(join(work, name), join(target, name), { recursive: true, filter });
    const configuration = join(target, name, 'member.conf');
    writeFileSync(configuration, readFileSync(configuration, 'utf8').replaceAll(join(work, name), '.'));
  }
}

export async function hasCompleteLog(server: Server): Promise<boolean> {
  const fields = ['aof_rewrite_in_progress', 'aof_rewrite_scheduled'];
  return (await Promise.all(fields.map((field) => info(server, field)))).every((value) => value === '0');
}

async function offsetOf(server: Server): Promise<number> {
  return Number(await info(server, 'master_repl_offset'));
}

async function info(server: Server, field: string): Promise<string | undefined> {
  return new RegExp(`^${field}:(.*)$`, 'm').exec(String(await server.call('INFO')))?.[1];
}

export async function until(condition: () => boolean | Promise<boolean>): Promise<void> {
  while (!(await condition())) await new Promise((resolve) => setTimeout(resolve, 20));
}
