/** Real libraries find the master with the manual's sample user, and follow a switchover. So does a replica of Redis. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { Redis } from 'ioredis';
import { createSentinel } from 'redis';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import type { HostAndPort } from '../../src/client/address.js';
import { ClientConnection } from '../../src/client/connection.js';
import { createNodePlatform } from '../../src/base/platform/node/index.js';
import { startSentinelTopology, type SentinelTopology } from '../../src/apps/topologies/sentinel-topology.js';
import { addressOf, vedette } from '../support/monitoring.js';
import { freeMemberPort } from '../support/ports.js';
import { needs, type Program } from '../support/programs.js';
import { ServedMembers } from '../support/served-members.ts';

const platform = createNodePlatform();
const PATIENTLY = { timeout: 60_000, interval: 100 };
const LOGIN = { username: 'shop', password: 'word' };
const MANUAL = readFileSync(new URL('../../docs/production.md', import.meta.url), 'utf8');
const SAMPLE_USER = /ACL SETUSER shop .*/.exec(MANUAL)![0].replaceAll("'", '').split(' ');

/** Connects through a sentinel, and returns a function that increments a counter. */
type Library = (sentinel: HostAndPort) => Promise<() => Promise<unknown>>;

function spawned(program: string, args: readonly string[]) {
  const child = spawn(program, args, { stdio: ['pipe', 'pipe', 'inherit'] });
  const exit = once(child, 'exit');
  onTestFinished(async () => {
    child.kill('SIGKILL');
    await exit;
  });
  return child;
}

function script(library: Program, interpreter: string, file: string): Library {
  return ({ host, port }) => {
    needs(library);
    const child = spawned(interpreter, [
      fileURLToPath(new URL(`sentinel-libraries/${file}`, import.meta.url)),
      host,
      String(port),
    ]);
    const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
    return Promise.resolve(async () => {
      child.stdin.write('\n');
      return String((await lines.next()).value);
    });
  };
}

/** The libraries for Node report each lost connection as an event. The replies decide the test. */
const ignore = (): void => undefined;

const LIBRARIES: Record<string, Library> = {
  ioredis: (sentinel) => {
    const client = new Redis({
      sentinels: [sentinel],
      name: 'mymaster',
      sentinelUsername: LOGIN.username,
      sentinelPassword: LOGIN.password,
      ...LOGIN,
    }).on('error', ignore);
    onTestFinished(() => client.disconnect());
    return Promise.resolve(() => client.incr('shop:visits'));
  },
  'node-redis': async (sentinel) => {
    const client = createSentinel({
      name: 'mymaster',
      sentinelRootNodes: [sentinel],
      sentinelClientOptions: LOGIN,
      nodeClientOptions: LOGIN,
    }).on('error', ignore);
    onTestFinished(() => client.destroy());
    await client.connect();
    return () => client.incr('shop:visits');
  },
  'redis-py': script('redis-py', '/usr/bin/python3', 'client.py'),
  'redis-rb': script('redis-rb', 'ruby', 'client.rb'),
  Predis: script('predis', 'php', 'predis.php'),
  phpredis: script('phpredis', 'php', 'phpredis.php'),
};

async function asOperator(address: HostAndPort, ...command: string[]) {
  const connection = await ClientConnection.connect(platform, {
    address,
    password: 'secret',
    isOptional: true,
  });
  return connection.call(...command).finally(() => connection.close());
}

async function masterAt(sentinel: HostAndPort): Promise<string[]> {
  return (await asOperator(sentinel, 'SENTINEL', 'GET-MASTER-ADDR-BY-NAME', 'mymaster')) as string[];
}

async function switchOver(sentinel: HostAndPort): Promise<void> {
  const former = await masterAt(sentinel);
  await expect
    .poll(() => asOperator(sentinel, 'SENTINEL', 'FAILOVER', 'mymaster', 'COORDINATED'), PATIENTLY)
    .toBe('OK');
  await expect.poll(() => masterAt(sentinel), PATIENTLY).not.toEqual(former);
}

async function expectToFollow(library: string, sentinel: HostAndPort): Promise<void> {
  const increment = await LIBRARIES[library]({ ...sentinel });
  const untilWritten = () => expect.poll(async () => String(await increment()), PATIENTLY).toMatch(/^\d+$/);
  await untilWritten();
  await switchOver(sentinel);
  await untilWritten();
}

describe('at the members of vedette serve', () => {
  needs('loopback-addresses');
  let members: ServedMembers;
  const at = (number: number, offset = 20_000) => ({
    host: members.hostOf(number),
    port: members.port + offset,
  });

  beforeAll(async () => {
    members = new ServedMembers(await freeMemberPort());
    for (const number of [1, 2]) members.start(number, [1, 2, 3]);
    members.start(3, [1, 2, 3], '--discovery-without-password');
    await members.untilReady(1, 2, 3);
    await asOperator(at(1, 0), ...SAMPLE_USER);
  });
  afterAll(() => members.close());

  test('status accepts the port for Sentinel clients', async () => {
    await expect
      .poll(async () => (await members.run('status', addressOf(at(1)))).output, PATIENTLY)
      .toContain('HEALTHY');
  });

  test.each(Object.keys(LIBRARIES))('%s follows a switchover', (library) =>
    expectToFollow(library, at(library === 'Predis' ? 3 : 1)),
  );

  test('a replica of Redis follows a switchover, and stays in the status', async () => {
    needs('redis');
    const replica = at(4, 0);
    spawned('redis-server', [
      ...['--bind', replica.host, '--port', String(replica.port), '--replica-announce-ip', replica.host],
      ...[
        '--dir',
        members.directory,
        '--logfile',
        'replica.log',
        '--protected-mode',
        'no',
        '--masterauth',
        'secret',
      ],
      ...['--replicaof', ...(await masterAt(at(1)))],
    ]);
    await expect
      .poll(async () => String(await asOperator(at(1), 'SENTINEL', 'REPLICAS', 'mymaster')), PATIENTLY)
      .toContain(addressOf(replica));
    await switchOver(at(1));
    const [host, port] = await masterAt(at(1));
    await expect
      .poll(() => asOperator(replica, 'ROLE'), PATIENTLY)
      .toEqual(['slave', host, Number(port), 'connected', expect.any(Number)]);
    expect((await members.run('status', members.nameOf(1))).output).toContain(replica.host);
  });
});

describe('at vedette-sentinel', () => {
  let topology: SentinelTopology;

  beforeAll(async () => {
    topology = await startSentinelTopology(platform, {
      downAfterMs: 10_000,
      serverDirectives: ['repl-diskless-sync-delay 0'],
    });
    for (const server of topology.servers) await server.call(...SAMPLE_USER);
    for (const sentinel of topology.sentinelAddresses)
      await asOperator(sentinel, 'ACL', 'SETUSER', 'shop', 'on', '>word', '&*', '+@all');
  });
  afterAll(() => topology.close());

  test('status recognizes a sentinel without --sentinel', async () => {
    await expect
      .poll(async () => (await vedette('status', addressOf(topology.sentinelAddresses[0]))).output, PATIENTLY)
      .toContain('HEALTHY');
  });

  test.each(Object.keys(LIBRARIES))('%s follows a switchover', (library) =>
    expectToFollow(library, topology.sentinelAddresses[0]),
  );
});
