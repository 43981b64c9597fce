/**
 * Servers start from the directories that a released version left, and go on with what the files say about other servers:
 * the position in the replication stream, the durable group, and slots that were being imported.
 */
import { cpSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, describe, expect, test } from 'vitest';
import { createNodePlatform } from '../../src/base/platform/node/index.js';
import { valueOf } from '../../src/apps/topologies/saved-configuration.js';
import { CONFIGURATION_FILE, Member } from '../../src/apps/topologies/member.js';
import { digest, offset, settle, syncCounts, until } from '../support/real-servers.js';
import { moveToFreePorts, nodesWithSlots } from './recorded-ports.js';
import { contentsOf, filesOf, releasesWith } from './release-archives.ts';

interface Contents {
  readonly replication: { readonly digest: string; readonly replicationId: string; readonly offset: number };
  /** Recorded since 0.4.0. */
  readonly 'disk-backlog'?: { readonly digest: string };
  readonly durable: {
    readonly digest: string;
    readonly master: string;
    readonly group: string;
    readonly term: number;
    readonly servers: readonly string[];
  };
  readonly import: {
    readonly name: string;
    /** Of the keys in the node's own slots. */
    readonly digest: string;
    readonly openSlot: number;
    readonly nodes: string;
  };
}

const HOST = '127.0.0.1';
const START_LIMIT_MS = 30_000;
const SOURCES = [
  { source: 'logs', directives: [] },
  { source: 'snapshots', directives: ['appendonly no'] },
];
const platform = createNodePlatform();

let directory = '';
const members: Member[] = [];

afterEach(async () => {
  await Promise.all(members.splice(0).map((member) => member.kill()));
  rmSync(directory, { recursive: true, force: true });
});

/** Starts a server of the copied group with its recorded configuration. */
async function start(name: string, directives: readonly string[] = []): Promise<Member> {
  const lines = readFileSync(join(directory, name, CONFIGURATION_FILE), 'utf8').split('\n');
  const member = new Member(platform, {
    name,
    role: 'server',
    engine: 'vedette',
    address: { host: HOST, port: Number(valueOf(lines, 'port')) },
    directory: join(directory, name),
    configuration: [...lines, `bind ${HOST}`, 'bind-source-addr ""', ...directives],
  });
  members.push(member);
  await member.start(START_LIMIT_MS);
  return member;
}

function field(server: Member, name: string): Promise<string | undefined> {
  return server.info(name, 'replication');
}

describe.each(releasesWith('durable'))('with the files of release %s', (release) => {
  const {
    replication,
    durable,
    import: slotImport,
    'disk-backlog': diskBacklog,
  } = contentsOf<Contents>(release);

  async function copy(group: keyof Contents): Promise<void> {
    directory = mkdtempSync(join(tmpdir(), 'vedette-released-'));
    cpSync(join(filesOf(release), group), directory, { recursive: true });
    await moveToFreePorts(directory);
  }

  test.each(SOURCES)(
    'a replica resumes the stream at the position in the $source',
    async ({ directives }) => {
      await copy('replication');
      const replica = await start('server-2', directives);
      expect(await digest(replica)).toBe(replication.digest);
      expect(await field(replica, 'master_replid')).toBe(replication.replicationId);
      expect(await offset(replica)).toBe(replication.offset);

      const master = await start('server-1', directives);
      expect(await digest(master)).toBe(replication.digest);
      await master.call('INCR', 'first:counter');
      await settle(master, replica);
      expect(await syncCounts(master)).toEqual({ full: 0, partial: 1 });
      expect(await digest(replica)).toBe(await digest(master));
    },
  );

  if (diskBacklog !== undefined) {
    test("an absent replica gets the missed stream from its master's AOF", async () => {
      await copy('disk-backlog');
      const master = await start('server-1');
      const replica = await start('server-2');
      await settle(master, replica);
      expect(await syncCounts(master)).toEqual({ full: 0, partial: 1 });
      expect(await digest(replica)).toBe(diskBacklog.digest);
    });
  }

  test('a durable group comes back with its data, and acknowledges writes', async () => {
    await copy('durable');
    const servers = await Promise.all(durable.servers.map((name) => start(name)));
    const master = servers.find(({ name }) => name === durable.master)!;
    await until(async () => (await field(master, 'durable_survives_failure')) === '1', master);
    for (const server of servers) {
      expect(await field(server, 'durable_group')).toBe(durable.group);
      expect(Number(await field(server, 'durable_term'))).toBeGreaterThanOrEqual(durable.term);
      expect(await digest(server)).toBe(durable.digest);
    }
    expect(await master.call('INCR', 'second:counter')).toBe(4);
  });

  test('a replica of a durable group knows its promise and the members, and does not lead alone', async () => {
    await copy('durable');
    const replica = await start(durable.servers.find((name) => name !== durable.master)!);
    expect(await field(replica, 'durable_group')).toBe(durable.group);
    expect(await field(replica, 'durable_term')).toBe(String(durable.term));
    expect(await field(replica, 'durable_members')).toBe('3');
    await expect(replica.call('REPLICAOF', 'NO', 'ONE')).rejects.toThrow(/^NOTSAFE/);
  });

  test.each(SOURCES)(
    'a cluster node keeps the slots that it has taken, and deletes the keys of an open import in its $source',
    async ({ directives }) => {
      await copy('import');
      const node = await start(slotImport.name, directives);
      await until(async () => (await digest(node)) === slotImport.digest, node);
      expect(await node.call('CLUSTER', 'COUNTKEYSINSLOT', String(slotImport.openSlot))).toBe(0);
      expect(await node.call('DBSIZE')).toBe(4);
      expect(nodesWithSlots(String(await node.call('CLUSTER', 'NODES')))).toEqual(
        nodesWithSlots(slotImport.nodes),
      );
    },
  );
});
