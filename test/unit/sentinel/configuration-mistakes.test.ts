/** Three machines with a server and a sentinel each, and a mistake in `sentinel.conf`. The time is virtual. */
import { expect, test } from 'vitest';
import { assess } from '../../../src/operations/monitoring/model/assess-topology.js';
import { TopologySurvey } from '../../../src/operations/monitoring/reading/topology-survey.js';
import { addressOf as instanceAt } from '../../../src/sentinel/instances/address.js';
import { isUnreachableFrom } from '../../../src/sentinel/instances/loopback.js';
import { basicServerLines } from '../../simulator/world/simulated-sentinels.js';
import { printed } from '../../support/printed-status.js';
import { SENTINEL_PORT, SentinelWorld } from '../../support/sentinel-world.js';

const ID = 'a'.repeat(40);

function started(
  mistakeAt: (host: string, address: string) => { master?: string; lines?: string[] },
): SentinelWorld {
  const world = new SentinelWorld();
  const addressOf = (host: string): string => world.virtualWorld.host(host).address;
  for (const host of 'abc')
    world.add({
      name: `server-${host}`,
      host,
      kind: 'server',
      port: 6379,
      lines: basicServerLines(host === 'a' ? null : addressOf('a')),
    });
  world.advance(1000);
  for (const host of 'abc') {
    const { master = addressOf('a'), lines = [] } = mistakeAt(host, addressOf(host));
    const own = [
      `monitor mymaster ${master} 6379 2`,
      'down-after-milliseconds mymaster 1000',
      'failover-timeout mymaster 5000',
      ...lines,
    ];
    world.add({
      name: `sentinel-${host}`,
      host,
      kind: 'sentinel',
      port: SENTINEL_PORT,
      logLevel: 'warning',
      lines: ['bind *', ...own.map((line) => `sentinel ${line}`)],
    });
  }
  world.advance(12_000);
  return world;
}

function warningsAt(world: SentinelWorld, host: string): string[] {
  return world.linesOf(`sentinel-${host}`).filter((line) => /loopback|copied/.test(line));
}

async function statusAt(world: SentinelWorld, host: string): Promise<string> {
  const seeds = [{ host: world.address(host), port: SENTINEL_PORT }];
  const survey = new TopologySurvey(world.virtualWorld.createProcess(`status-${host}`), {
    mode: 'sentinel',
    seeds,
    name: null,
    serverCredentials: {},
    sentinelCredentials: {},
    timeoutMs: 1000,
  });
  const progress = { isDone: false };
  const readings = survey.readAll().finally(() => (progress.isDone = true));
  while (!progress.isDone) {
    world.advance(5);
    await new Promise(setImmediate);
  }
  survey.close();
  return printed(assess(await readings, ['vedette-cli']), true).replace(/\s+/g, ' ');
}

const withLoopback = () => started((host) => (host === 'a' ? { master: '127.0.0.1' } : {}));

test('correct files get no warning', async () => {
  const world = started(() => ({}));
  expect(['a', 'b', 'c'].flatMap((host) => warningsAt(world, host))).toEqual([]);
  const text = await statusAt(world, 'b');
  expect(text).toContain('HEALTHY');
  expect(text).not.toMatch(/loopback|copied/);
});

test('a sentinel never gives remote replicas a loopback address, and names the mistake', async () => {
  const world = withLoopback();
  expect(warningsAt(world, 'a')).toEqual([expect.stringContaining('by the loopback address 127.0.0.1:6379')]);
  expect(await statusAt(world, 'b')).toContain('A sentinel knows the master by a loopback address');
  world.call('server-b', 'REPLICAOF', 'NO', 'ONE');
  world.advance(30_000);
  expect(world.channelsOf('sentinel-a').filter((channel) => /fix-slave|convert-to/.test(channel))).toEqual(
    [],
  );
  for (const host of 'bc') expect(world.call(`server-${host}`, 'ROLE')).toContain(world.address('a'));
});

test.each(['b', 'bc', 'abc'])(
  'a loopback address that leads to a replica is named (at %s)',
  async (hosts) => {
    const world = started((host) => (hosts.includes(host) ? { master: '127.0.0.1' } : {}));
    expect(warningsAt(world, 'b').join()).toContain(`is a replica of ${world.address('a')}:6379`);
    for (const host of 'ab') {
      const text = await statusAt(world, host);
      expect(text).toContain('which is a replica on its own machine');
      expect(text).not.toMatch(/HEALTHY|firewall/);
      world.advance(30_000);
    }
  },
);

test('the former master is not known twice after a failover', () => {
  const world = withLoopback();
  world.call('sentinel-b', 'SENTINEL', 'FAILOVER', 'mymaster');
  world.advance(45_000);
  const hosts = world.maps('sentinel-a', 'REPLICAS', 'mymaster').map(({ ip }) => ip);
  expect(hosts).toHaveLength(2);
  expect(hosts).toContain(world.address('a'));
});

test('a replica with a loopback address is not promoted before remote ones', () => {
  const world = started(() => ({}));
  // In a group without keys the sentinels would soon find the replica's other address.
  world.call('server-a', 'SET', 'key', 'value');
  const lines = [...basicServerLines('127.0.0.1'), 'port 6380', 'replica-priority 1'];
  world.add({ name: 'local', host: 'a', kind: 'server', port: 6380, lines });
  world.advance(12_000);
  expect(warningsAt(world, 'a')).toEqual([expect.stringContaining('replica-announce-ip')]);
  world.call('sentinel-a', 'SENTINEL', 'FAILOVER', 'mymaster');
  world.untilPublished('+switch-master');
  expect(world.role('local')).toBe('slave');
});

test.each(['ab', 'abc'])('a copied id at %s is named, and status advises no lower quorum', async (hosts) => {
  const world = started((host) => ({ lines: hosts.includes(host) ? [`myid ${ID}`] : [] }));
  for (const host of hosts) expect(warningsAt(world, host).join()).toMatch(/same id.*copied/);
  for (const host of 'ac') {
    const text = await statusAt(world, host);
    expect(text).toContain('Sentinels have the same id');
    expect(text).not.toContain('SET mymaster quorum');
  }
});

test('a sentinel that finds itself among the known ones names the copied lines', () => {
  const world = started((host, address) => ({
    lines: host === 'b' ? [`known-sentinel mymaster ${address} ${SENTINEL_PORT} ${ID}`] : [],
  }));
  expect(warningsAt(world, 'b')).toEqual([expect.stringMatching(/is this sentinel itself.*copied/)]);
});

test.each(['0.0.0.0', '::'])(
  'the wildcard %s is as useless to a remote replica as a loopback address',
  (ip) => {
    const remote = { address: instanceAt('10.0.0.2', 6379), link: { isUp: true, localAddress: '10.0.0.1' } };
    for (const byName of [false, true])
      expect(isUnreachableFrom(remote as never, instanceAt(ip, 6379), byName)).toBe(true);
  },
);
