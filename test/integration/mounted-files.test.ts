/**
 * Files that are mounts of their own, as containers have them (`-v ./sentinel.conf:/etc/vedette/sentinel.conf`): nothing can be
 * renamed onto them, and they are kept all the same. Each process is started in a mount namespace in which its file is such a
 * mount, which takes root or user namespaces.
 */
import { spawnSync } from 'node:child_process';
import { chmodSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { startSentinelTopology, type SentinelTopology } from '../../src/apps/topologies/sentinel-topology.js';
import { waitUntil } from '../../src/apps/topologies/wait.js';
import { textOfReplacedFile } from '../../src/base/platform/in-place-file-replacement.js';
import { createNodePlatform } from '../../src/base/platform/node/index.js';
import { needs } from '../support/programs.js';
import { RealServers } from '../support/real-servers.js';
import { OUR_SERVER } from '../support/running-server.js';

const OUR_SENTINEL = OUR_SERVER.replace(/server$/, 'sentinel');
const platform = createNodePlatform();

/** How a mount namespace is made here; undefined where it cannot be. */
const namespace = ['unshare --mount', 'unshare --map-root-user --mount'].find(
  (command) => spawnSync('sh', ['-c', `${command} mount --bind /tmp /tmp`]).status === 0,
);

let directory: string;
let topology: SentinelTopology | null;
let servers: RealServers;

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'vedette-mounts-'));
  topology = null;
  servers = new RealServers();
});

afterEach(async () => {
  await topology?.close();
  await servers.close();
  rmSync(directory, { recursive: true, force: true });
});

/** A program that runs another one, with these files as mounts. They are paths, or `$1`, the first argument. */
function mounting(program: string, files: readonly string[]): string {
  const path = join(directory, `mounting-${readdirSync(directory).length}`);
  const mounts = files.map((file) => `mount --bind "${file}" "${file}"`).join(' && ');
  writeFileSync(path, `#!/bin/sh\nexec ${namespace} sh -c '${mounts} && exec ${program} "$@"' sh "$@"\n`);
  chmodSync(path, 0o755);
  return path;
}

describe('a file that is a mount', () => {
  if (namespace === undefined) needs('namespaces');

  it('lets three sentinels vote, fail over, and remember it', async () => {
    const sentinel = mounting(OUR_SENTINEL, ['$1']);
    topology = await startSentinelTopology(platform, {
      servers: ['vedette', 'vedette'],
      sentinels: [1, 2, 3].map(() => ({ server: OUR_SERVER, sentinel })),
      downAfterMs: 500,
    });
    const [master, replica] = topology.servers;
    for (const each of topology.sentinels) {
      expect(await each.call('SENTINEL', 'CKQUORUM', 'mymaster')).toMatch(/^OK 3 usable Sentinels/);
    }
    await master!.kill();
    await waitUntil(platform, 60_000, async () =>
      (await topology!.master()) === replica ? null : 'the sentinels still name the old master',
    );
    const voter = topology.sentinels[0]!;
    // It may be killed in the middle of a write.
    await voter.kill();
    const left = textOfReplacedFile(readFileSync(voter.configurationFile)).latin1Slice();
    const [epoch] = /^sentinel leader-epoch mymaster [1-9]\d*$/m.exec(left) ?? ['no vote'];
    await voter.restart();
    expect(readFileSync(voter.configurationFile, 'latin1')).toContain(`\n${epoch}\n`);
    expect(voter.readLog()).not.toContain('not able to save');
  });

  it('is written by CONFIG REWRITE, ACL SAVE and a cluster node', async () => {
    const [users, nodes] = [join(directory, 'users.acl'), join(directory, 'nodes.conf')];
    writeFileSync(users, 'user default on nopass ~* &* +@all\n');
    writeFileSync(nodes, '');
    const program = mounting(OUR_SERVER, ['$1', users, nodes]);
    const server = await servers.start({ server: program, sentinel: OUR_SENTINEL }, [
      'cluster-enabled yes',
      `cluster-config-file ${nodes}`,
      `aclfile ${users}`,
    ]);
    expect(readFileSync(nodes, 'latin1')).toContain('myself,master');
    expect(await server.call('CLUSTER', 'ADDSLOTS', '5')).toBe('OK');
    expect(readFileSync(nodes, 'latin1')).toMatch(/connected 5\nvars currentEpoch 0 lastVoteEpoch 0\n$/);
    await server.call('ACL', 'SETUSER', 'alice', 'on', '>secret');
    expect(await server.call('ACL', 'SAVE')).toBe('OK');
    expect(readFileSync(users, 'latin1')).toMatch(/^user alice on .*\nuser default on .*\n$/);
    await server.call('CONFIG', 'SET', 'maxmemory', '123456789');
    expect(await server.call('CONFIG', 'REWRITE')).toBe('OK');
    expect(readFileSync(server.configurationFile, 'latin1')).toContain('\nmaxmemory 123456789\n');
  });
});
