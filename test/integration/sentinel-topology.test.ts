import { once } from 'node:events';
import { createServer } from 'node:net';
import { afterEach, describe, expect, test } from 'vitest';
import { ClientConnection } from '../../src/client/connection.js';
import { isPortFree } from '../../src/apps/topologies/ports/port-availability.js';
import {
  startSentinelTopology,
  type SentinelTopology,
  type SentinelTopologySettings,
} from '../../src/apps/topologies/sentinel-topology.js';
import { waitUntil } from '../../src/apps/topologies/wait.js';
import { createNodePlatform } from '../../src/base/platform/node/index.js';
import { freeFirstPort } from '../support/ports.js';
import { needsEngines } from '../support/programs.js';

const platform = createNodePlatform();
const started: SentinelTopology[] = [];

/** Starts a topology, by default of stock programs. It is closed after the test. */
async function start(options: SentinelTopologySettings = {}): Promise<SentinelTopology> {
  const { servers = ['stock', 'stock'], sentinels = ['stock', 'stock', 'stock'] } = options;
  needsEngines(...servers, ...sentinels);
  const topology = await startSentinelTopology(platform, { ...options, servers, sentinels });
  started.push(topology);
  return topology;
}

afterEach(async () => {
  await Promise.all(started.splice(0).map((topology) => topology.close()));
});

/** Whether a process with that id exists. */
function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch {
    return false;
  }
}

const stock = 'stock';
const ours = 'vedette';

describe('a topology', () => {
  test.each<[string, SentinelTopologySettings]>([
    ['stock programs', { servers: [stock, stock], sentinels: [stock, stock, stock] }],
    ['Vedette', { servers: [ours, ours], sentinels: [ours, ours, ours] }],
    ['both engines', { servers: [ours, stock], sentinels: [stock, ours, ours] }],
  ])(
    'a topology of %s is ready after its start, and leaves nothing behind when it is closed',
    async (_, engines) => {
      const topology = await start(engines);
      const [master, replica] = topology.servers;
      expect(await master!.call('SET', 'k', 'v')).toBe('OK');
      await waitUntil(platform, 30_000, async () =>
        (await replica!.call('GET', 'k')) === 'v' ? null : 'not replicated',
      );
      for (const sentinel of topology.sentinels) {
        const quorum = await sentinel.call('SENTINEL', 'CKQUORUM', 'mymaster');
        expect(quorum).toBe('OK 3 usable Sentinels. Quorum and failover authorization can be reached');
      }
      expect(await topology.master()).toBe(master);

      const pids = topology.members.map((member) => member.pid!);
      expect(pids.every(isAlive)).toBe(true);
      await topology.close();
      expect(pids.some(isAlive)).toBe(false);
      expect(platform.disk.statusSync(topology.directory)).toBeNull();
    },
  );

  test.each([stock, ours] as const)(
    '%s members can be paused, resumed, killed and restarted',
    async (engine) => {
      const topology = await start({ servers: [engine, engine], sentinels: [engine], downAfterMs: 60_000 });
      const [master, replica] = topology.servers;
      replica!.pause();
      expect(replica!.state).toBe('paused');
      const connection = await ClientConnection.connect(platform, {
        address: replica!.address,
        callTimeoutMs: 300,
      });
      await expect(connection.call('PING')).rejects.toMatchObject({ code: 'TIMEOUT' });
      replica!.resume();
      expect(await replica!.call('PING')).toBe('PONG');

      await replica!.kill();
      expect(replica!.state).toBe('down');
      expect(await isPortFree(platform, '127.0.0.1', replica!.address.port)).toBe(true);
      await expect(replica!.call('PING')).rejects.toThrow();
      await replica!.restart();
      expect(replica!.state).toBe('running');
      expect(await replica!.call('PING')).toBe('PONG');
      expect(master!.state).toBe('running');
    },
  );

  test('a killed master is replaced by a replica', async () => {
    // Stock sentinels that split the votes wait for twice the failover timeout, sometimes more than once.
    const topology = await start({ downAfterMs: 500, failoverTimeoutMs: 2000 });
    const [master, replica] = topology.servers;
    await master!.kill();
    await waitUntil(platform, 60_000, async () =>
      (await topology.master()) === replica ? null : 'the sentinels still name the old master',
    );
    expect(await replica!.info('role', 'replication')).toBe('master');
  });

  test('servers with a password form a topology', async () => {
    const topology = await start({ sentinels: ['stock'], password: 'secret' });
    expect(await topology.servers[1]!.call('PING')).toBe('PONG');
    const stranger = await ClientConnection.connect(platform, { address: topology.servers[0]!.address });
    await expect(stranger.call('PING')).rejects.toThrow(/NOAUTH/);
    stranger.close();
  });
});

describe('a failed start', () => {
  test('a port in use is reported before anything is started', async () => {
    const firstPort = await freeFirstPort(2, 20_000);
    const other = createServer().listen(firstPort + 1, '127.0.0.1');
    await once(other, 'listening');
    const attempt = start({ firstPort, sentinels: ['stock'] });
    await expect(attempt).rejects.toMatchObject({ code: 'PORT_IN_USE' });
    await expect(attempt).rejects.toThrow(`Port ${firstPort + 1} is in use`);
    other.close();
    expect(await isPortFree(platform, '127.0.0.1', firstPort)).toBe(true);
  });

  test('the error has the output of a program that refuses its configuration', async () => {
    const attempt = start({ sentinels: ['stock'], serverDirectives: ['no-such-directive yes'] });
    await expect(attempt).rejects.toMatchObject({ code: 'NOT_STARTED' });
    await expect(attempt).rejects.toThrow(/no-such-directive/);
  });

  test('a line that a sentinel cannot read fails at once', async () => {
    const attempt = start({ sentinels: ['stock'], sentinelDirectives: ['requirepass se"cret'] });
    await expect(attempt).rejects.toMatchObject({ code: 'NOT_STARTED' });
  });

  test('the error names a missing program', async () => {
    const engine = { server: '/nonexistent/redis-server', sentinel: '/nonexistent/redis-sentinel' };
    await expect(start({ servers: [engine] })).rejects.toThrow(/nonexistent/);
  });
});
