/**
 * Real server processes of Vedette and Redis that a test can kill, pause and restart, and helpers for tests of replication.
 * running-server.ts starts servers whose replies are compared byte for byte.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import type { Reply } from '../../src/client/reply.js';
import { serverConfiguration } from '../../src/topologies/configuration.js';
import { Member } from '../../src/topologies/member.js';
import type { Engine } from '../../src/topologies/programs.js';
import { waitUntil } from '../../src/topologies/wait.js';
import { createNodePlatform } from '../../src/platform/node/index.js';
import { freePort } from './ports.js';
import { needsEngines } from './programs.js';

const HOST = '127.0.0.1';
const TIME_LIMIT_MS = 30_000;
const platform = createNodePlatform();

export class RealServers {
  /** Contains the servers' directories and files of the test. It is removed at the end. */
  readonly directory = mkdtempSync(join(tmpdir(), 'vedette-servers-'));
  private readonly members: Member[] = [];

  /** Starts a server, as a master unless the directives include `replicaof`. */
  async start(engine: Engine, directives: readonly string[] = []): Promise<Member> {
    needsEngines(engine);
    const port = await freePort();
    const name = `${this.members.length}-${typeof engine === 'string' ? engine : basename(engine.server)}`;
    const address = { host: HOST, port };
    const directory = join(this.directory, name);
    const member = new Member(platform, {
      name,
      role: 'server',
      engine,
      address,
      directory,
      configuration: serverConfiguration({
        address,
        directory,
        master: null,
        password: undefined,
        directives: ['enable-debug-command yes', ...directives],
      }),
    });
    this.members.push(member);
    await member.start(TIME_LIMIT_MS);
    return member;
  }

  async close(): Promise<void> {
    await Promise.all(this.members.map((member) => member.kill()));
    rmSync(this.directory, { recursive: true, force: true });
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

/** The numbers of full and of accepted partial resynchronisations. */
export async function syncCounts(server: Member): Promise<{ full: number; partial: number }> {
  return {
    full: Number(await server.info('sync_full', 'stats')),
    partial: Number(await server.info('sync_partial_ok', 'stats')),
  };
}

export async function until(condition: () => Promise<boolean>, suspect: Member): Promise<void> {
  await waitUntil(platform, TIME_LIMIT_MS, async () =>
    (await condition())
      ? null
      : `timeout while waiting for ${condition.toString()}; ${suspect.readLog().slice(-2000)}`,
  );
}
