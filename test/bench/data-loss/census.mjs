/** Finds out where the acknowledged writes of a deployment are. It loads each file into a server, as an operator would. */
import { execFile } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { executablePath } from '../../../dist/apps/topologies/programs.js';
import { happens, KEY_PREFIX, until } from './deployment.mjs';

const PROBE_MS = 3000;

/** Sentinels close the connections of a server that they reconfigure, so the request may need a second attempt. */
async function keysOf(server) {
  let keys;
  await until(async () => (keys = await server.call('KEYS', `${KEY_PREFIX}*`)));
  return keys;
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
export async function takeCensus({ acknowledged, servers, pool }, master) {
  const missing = new Set(acknowledged);
  const countFound = (keys) => keys.filter((key) => missing.delete(key)).length;
  const isUp = master.state === 'running';
  const inGroup = isUp ? countFound(await keysOf(master)) : 0;
  const isWritable = isUp && (await happens(PROBE_MS, () => master.call('SET', '{b}probe', '1')));
  let onReplica = 0;
  for (const server of servers) if (server.state === 'running') onReplica += countFound(await keysOf(server));
  await Promise.all(servers.map((server) => server.kill()));
  let inFile = 0;
  for (const { directory } of servers) {
    for (const name of readdirSync(directory).filter((each) => /^(?!temp).*\.(rdb|aof)$/.test(each)))
      if (missing.size > 0) inFile += countFound(await keysInFile(pool, directory, name));
  }
  return { inGroup, onReplica, inFile, destroyed: missing.size, isWritable };
}
