/**
 * Follows the procedures of docs/sentinel.md#durable-mode with real processes, one after the other, while a client with default
 * settings writes. test/unit/documentation/durable-commands.test.ts has the page's single commands.
 */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { Redis } from 'ioredis';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { createNodePlatform } from '../../src/base/platform/node/index.js';
import type { Member } from '../../src/apps/topologies/member.js';
import { startSentinelTopology, type SentinelTopology } from '../../src/apps/topologies/sentinel-topology.js';
import { GuideProject, shellBlocks } from '../support/documentation.js';
import { RealServers, until } from '../support/real-servers.js';
import { SteadyWriter } from '../support/steady-writer.js';

const LIMIT_MS = 180_000;
const QUICK_SYNC = 'repl-diskless-sync-delay 0';
const [SWITCH_ON] = shellBlocks('docs/sentinel.md#durable-mode');
const project = new GuideProject();
const furtherServers = new RealServers();

let topology: SentinelTopology;
let writer: SteadyWriter;
let master: Member;
let replicas: Member[];

function portOf({ address }: Member): string {
  return String(address.port);
}

function field(server: Member, name: string): Promise<string | undefined> {
  return server.info(name, 'replication');
}

async function switchOn(server: Member): Promise<void> {
  const commands = SWITCH_ON.replaceAll('6379', portOf(server));
  const options = { env: project.environment(), timeout: LIMIT_MS };
  expect((await promisify(execFile)('sh', ['-ec', commands], options)).stdout).not.toContain('ERR');
}

async function setAcknowledgements(count: number, servers: readonly Member[]): Promise<void> {
  for (const server of servers) {
    await server.call('CONFIG', 'SET', 'min-replicas-to-acknowledge', String(count));
    await server.call('CONFIG', 'REWRITE');
  }
}

function untilSafe(): Promise<void> {
  return until(async () => (await field(master, 'durable_survives_failure')) === '1', master);
}

async function startReplica(): Promise<void> {
  const directives = ['min-replicas-to-acknowledge 1', `replicaof 127.0.0.1 ${portOf(master)}`, QUICK_SYNC];
  replicas.push(await furtherServers.start('vedette', directives));
}

async function stop(server: Member): Promise<void> {
  process.kill(server.pid!, 'SIGTERM');
  await until(() => Promise.resolve(server.pid === null), server);
}

/** Waits until the sentinel names a replica as master. */
async function untilReplaced(): Promise<void> {
  const [old, [sentinel]] = [master, topology.sentinels];
  await until(async () => {
    const address = (await sentinel.call('SENTINEL', 'GET-MASTER-ADDR-BY-NAME', 'mymaster')) as string[];
    master = replicas.find((replica) => portOf(replica) === address[1]) ?? old;
    return master !== old;
  }, sentinel);
  replicas = replicas.filter((replica) => replica !== master);
}

beforeAll(async () => {
  topology = await startSentinelTopology(createNodePlatform(), { sentinels: ['vedette'], downAfterMs: 2000 });
  [master, ...replicas] = topology.servers;
  writer = new SteadyWriter(new Redis({ sentinels: [...topology.sentinelAddresses], name: 'mymaster' }));
  await writer.progress();
}, LIMIT_MS);

afterAll(async () => {
  writer.close();
  await Promise.all([topology.close(), furtherServers.close()]);
  project.remove();
});

describe('the procedures of docs/sentinel.md#durable-mode', { timeout: LIMIT_MS }, () => {
  test('switch the mode on', async () => {
    for (const server of [...replicas, master]) await switchOn(server);
    await untilSafe();
    await writer.progress();
    expect(await field(master, 'durable_members')).toBe('3');
  });

  test('restart the servers', async () => {
    for (const server of [...replicas, master]) {
      await stop(server);
      if (server === master) {
        await untilReplaced();
        replicas.push(server);
      }
      await server.start(LIMIT_MS);
      await untilSafe();
      await writer.progress();
    }
    expect(await field(master, 'durable_members')).toBe('3');
  });

  test('replace a server, after which the master may die', async () => {
    await stop(replicas.pop()!);
    await startReplica();
    await untilSafe();
    await master.kill();
    await untilReplaced();
    await writer.progress();
    await startReplica();
    await untilSafe();
    expect(await field(master, 'durable_members')).toBe('3');
  });

  test('grow to five servers, and shrink again', async () => {
    await Promise.all([startReplica(), startReplica()]);
    await until(async () => (await field(master, 'durable_members')) === '5', master);
    await setAcknowledgements(2, [...replicas, master]);
    await untilSafe();
    await writer.progress();
    expect(await field(master, 'durable_answers_needed')).toBe('3');

    await setAcknowledgements(1, [...replicas, master]);
    await untilSafe();
    for (const replica of replicas.splice(2)) {
      await stop(replica);
      await untilSafe();
    }
    expect(await field(master, 'durable_members')).toBe('3');
  });

  test('switch the mode off, and no acknowledged write was lost in any procedure', async () => {
    await setAcknowledgements(0, [master, ...replicas]);
    expect(await field(master, 'durable_state')).toBeUndefined();
    expect(await writer.lostWrites()).toEqual([]);
  });
});
