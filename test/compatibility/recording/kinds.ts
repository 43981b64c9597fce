/** The kinds of recorded files. A release has a kind whole or not at all, because its tests open its files together. */
import { join } from 'node:path';
import { recordDialect, recordSessions } from './extensions.ts';
import { recordCluster, recordData, recordSentinel } from './files.ts';
import { recordDiskBacklog, recordDurableGroup, recordImport, recordReplication } from './groups.ts';
import { recordArchive, recordEncryptedArchive, recordMembers } from './members.ts';
import { recordMigrations } from './migrations.ts';

interface Kind {
  /** What it writes below files/. */
  readonly paths: readonly string[];
  /** Runs servers below `work`, and resolves to its entries of contents.json. */
  readonly record: (work: string, files: string) => Promise<object>;
}

/** Each recorder has one directory and one entry of contents.json, both with its name. */
function directories(
  recorders: Readonly<Record<string, (target: string, work: string) => Promise<object>>>,
): Kind {
  const record = async (work: string, files: string): Promise<object> => {
    const contents: Record<string, object> = {};
    for (const [name, recorder] of Object.entries(recorders))
      contents[name] = await recorder(join(files, name), join(work, name));
    return contents;
  };
  return { paths: Object.keys(recorders), record };
}

export const KINDS: Readonly<Record<string, Kind>> = {
  files: {
    paths: ['dump.rdb', 'appendonlydir', 'users.acl', 'sentinel.conf', 'nodes.conf'],
    record: async (work, files) => ({
      data: await recordData(files, work),
      sentinel: await recordSentinel(files, work),
      cluster: await recordCluster(files, work),
    }),
  },
  groups: directories({
    replication: recordReplication,
    'disk-backlog': recordDiskBacklog,
    durable: recordDurableGroup,
    import: recordImport,
  }),
  extensions: directories({
    'redis-dialect': (target, work) => recordDialect(target, work, 'redis'),
    'valkey-dialect': (target, work) => recordDialect(target, work, 'valkey'),
    sessions: recordSessions,
  }),
  members: directories({
    members: (target) => recordMembers(target),
    'stopped-members': (target) => recordMembers(target, { isStopped: true }),
    witness: (target) => recordMembers(target, { hasWitness: true }),
  }),
  shards: directories({
    'cluster-members': (target) => recordMembers(target, { isCluster: true }),
    'sharded-members': (target) => recordMembers(target, { shardCount: 2 }),
    'resharding-members': (target) => recordMembers(target, { shardCount: 2, goalShardCount: 3 }),
  }),
  migrations: directories({ migrations: recordMigrations }),
  backups: directories({ archive: recordArchive, 'encrypted-archive': recordEncryptedArchive }),
};
