/** Finds out where the acknowledged writes of a deployment are. It loads each file into a server, as an operator would. */
import { execFile } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { executablePath } from '../../../dist/apps/topologies/programs.js';
import { ReplyError } from '../../../dist/client/reply.js';
import { happens, KEY_PREFIX, until } from './deployment.mjs';

const PROBE_MS = 3000;
const PROBE = ['SET', '{b}probe', '1'];
/** Snapshots, and the commands in `lost-writes-*.aof` and `rewound-writes-*.aof`. */
const DATA_FILE = /^(?!temp).*\.(rdb|aof)$/;

/** Repeats a request that fails, because sentinels close the connections of a server that they reconfigure. */
async function resultOf(request) {
  let result;
  await until(async () => (result = await request()));
  return result;
}

const keysOf = (server) => resultOf(() => server.call('KEYS', `${KEY_PREFIX}*`));

/** The state of a server that clients are not sent to. The master of another shard is `idle`. */
async function stateOf(server) {
  const link = await server.info('master_link_status', 'replication');
  if (link !== undefined) return link === 'up' ? 'synchronized' : 'unsynchronized';
  try {
    await server.call(...PROBE);
    return 'writable';
  } catch (error) {
    if (error instanceof ReplyError) return 'idle';
    throw error;
  }
}

async function keysInFile(pool, directory, name) {
  const isSnapshot = name.endsWith('.rdb');
  const reader = await pool.start('vedette', isSnapshot ? [`dir "${directory}"`, `dbfilename ${name}`] : []);
  if (!isSnapshot) {
    const args = ['-p', `${reader.address.port}`, '--pipe'];
    const replay = promisify(execFile)(executablePath('vedette-cli'), args);
    replay.child.stdin.end(readFileSync(join(directory, name)));
    await replay;
  }
  const keys = await keysOf(reader);
  await reader.kill();
  return keys;
}

/** Counts each write once, at the first place that has it. `master` is the server that clients are sent to. */
export async function takeCensus({ acknowledged, servers, pool, remarks }, master) {
  const missing = new Set(acknowledged);
  const countFound = (keys) => keys.filter((key) => missing.delete(key)).length;
  const isUp = master.state === 'running';
  const inGroup = isUp ? countFound(await keysOf(master)) : 0;
  const isWritable = isUp && (await happens(PROBE_MS, () => master.call(...PROBE)));
  const others = servers.filter((server) => server !== master && server.state === 'running');
  let onReplica = 0;
  for (const server of others) onReplica += countFound(await keysOf(server));
  const states = await Promise.all(others.map((server) => resultOf(() => stateOf(server))));
  const [otherMasters, unsynchronized] = ['writable', 'unsynchronized'].map(
    (state) => states.filter((each) => each === state).length,
  );
  await Promise.all(servers.map((server) => server.kill()));
  let inFile = 0;
  for (const { directory } of servers) {
    for (const name of readdirSync(directory).filter((each) => DATA_FILE.test(each)))
      if (missing.size > 0) inFile += countFound(await keysInFile(pool, directory, name));
  }
  return {
    inGroup,
    onReplica,
    inFile,
    destroyed: missing.size,
    isWritable,
    otherMasters,
    unsynchronized,
    remarks,
  };
}
