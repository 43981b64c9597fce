/**
 * Real server processes of Vedette and Redis that a test can kill, pause and restart, and helpers for tests of replication.
 * running-server.ts starts servers whose replies are compared byte for byte.
 */
import type { Reply } from '../../src/client/reply.js';
import { MemberPool } from '../../src/apps/topologies/member-pool.js';
import type { Member, MemberOptions } from '../../src/apps/topologies/member.js';
import type { Engine } from '../../src/apps/topologies/programs.js';
import { waitUntil } from '../../src/apps/topologies/wait.js';
import { createNodePlatform } from '../../src/base/platform/node/index.js';
import { needsEngines } from './programs.js';

const TIME_LIMIT_MS = 30_000;
const platform = createNodePlatform();

export class RealServers extends MemberPool {
  constructor() {
    super(platform);
  }

  /** Starts a server, as a master unless the directives include `replicaof`. */
  override start(engine: Engine, directives: readonly string[] = [], options: Partial<MemberOptions> = {}) {
    needsEngines(engine);
    return super.start(engine, ['enable-debug-command yes', ...directives], options);
  }
}

/** Makes a server follow another and waits until the stream is up. */
export async function follow(replica: Member, master: Member): Promise<void> {
  await replica.call('REPLICAOF', master.address.host, String(master.address.port));
  await until(async () => (await replica.info('master_link_status', 'replication')) === 'up', replica);
}

/** Waits until the links of the replicas are up and the replicas have the offset of their master. */
export async function settle(master: Member, ...replicas: Member[]): Promise<void> {
  for (const replica of replicas) {
    await until(async () => {
      const [ours, theirs] = await Promise.all([offset(master), offset(replica)]);
      return ours === theirs && (await replica.info('master_link_status', 'replication')) === 'up';
    }, replica);
  }
}

export async function offset(server: Member): Promise<number> {
  return Number(await server.info('master_repl_offset', 'replication'));
}

export function digest(server: Member): Promise<Reply> {
  return server.call('DEBUG', 'DIGEST');
}

/** The numbers of full and of accepted partial resynchronizations. */
export async function syncCounts(server: Member): Promise<{ full: number; partial: number }> {
  return {
    full: Number(await server.info('sync_full', 'stats')),
    partial: Number(await server.info('sync_partial_ok', 'stats')),
  };
}

export async function until(
  condition: () => Promise<boolean>,
  suspect: Member,
  what = String(condition),
): Promise<void> {
  await waitUntil(platform, TIME_LIMIT_MS, async () =>
    (await condition()) ? null : `timeout while waiting for ${what}; ${suspect.readLog().slice(-2000)}`,
  );
}
