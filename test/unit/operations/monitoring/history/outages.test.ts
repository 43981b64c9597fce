/** The history that a monitor keeps of sentinels and clusters, through restarts and a second outage. */
import { expect, onTestFinished, test } from 'vitest';
import { Monitor } from '../../../../../src/operations/monitoring/live/monitor.js';
import { headlineOf } from '../../../../../src/operations/monitoring/status-headline.js';
import { Bench, NAME, type Layout } from '../../../../simulation/verdict/bench.js';
import { advanceWithPromises } from '../../../../simulator/commands/command-line.js';
import { printed } from '../../../../support/printed-status.js';

async function watched(mode: Layout['mode']) {
  const bench = new Bench(
    { mode, isDurable: false, isFast: false, replicas: 2, voters: 3, login: 'none', hosts: null },
    1,
  );
  bench.start(() => (mode === 'cluster' ? ['cluster-allow-replica-migration no'] : []));
  const { world } = bench;
  const monitor = new Monitor(world.virtualWorld.createProcess('watch'), bench.targetOf(), ['vedette-cli']);
  onTestFinished(() => monitor.stop());
  const pass = (ms: number): Promise<void> => advanceWithPromises(world.virtualWorld, ms);
  await Promise.all([monitor.start(), pass(3000)]);
  return { bench, world, monitor, pass, titles: () => monitor.failovers.map(({ title }) => title) };
}

test('an outage ends although its sentinels restart, and the next failover has its own duration', async () => {
  const { bench, world, monitor, pass, titles } = await watched('sentinel');
  for (const name of bench.servers) world.kill(name);
  await pass(4000);
  expect(monitor.failovers).toMatchObject([{ outcome: 'open' }]);
  for (const name of bench.voters) world.kill(name);
  for (const name of bench.names) world.restart(name);
  await pass(10_000);
  expect(titles()).toEqual([`${NAME}: ${bench.addressOf('server-1')} came back`]);
  world.kill('server-1');
  await pass(4000);
  expect(monitor.failovers.map(({ outcome }) => outcome)).toEqual(['recovered', 'replaced']);
  expect(monitor.failovers[1].totalMs).toBeLessThan(3000);
});

test('a reset of the sentinels does not end an outage, and the status claims nothing about the time before it', async () => {
  const { bench, world, monitor, pass } = await watched('sentinel');
  for (const name of bench.servers) world.kill(name);
  await pass(6000);
  for (const name of bench.voters) bench.call(name, 'SENTINEL', 'RESET', NAME);
  await pass(4000);
  expect(monitor.failovers).toMatchObject([{ outcome: 'open' }]);
  expect(printed(await bench.status()).replace(/\s+/g, ' ')).toMatch(
    /their last reset.*Otherwise promote a replica/,
  );
});

test('a sentinel that catches up with two failovers adds none', async () => {
  const { bench, world, monitor, pass } = await watched('sentinel');
  world.kill('sentinel-3');
  world.kill('server-1');
  await pass(8000);
  world.kill(bench.master!);
  await pass(8000);
  world.restart('sentinel-3');
  await pass(6000);
  expect(monitor.failovers.map(({ outcome, epoch }) => [outcome, epoch])).toEqual([
    ['replaced', '1'],
    ['replaced', '2'],
  ]);
  for (const { steps } of monitor.failovers) {
    const events = steps.map(({ event }) => event);
    expect(events.slice(events.indexOf('switched'))).not.toContain('held-back');
  }
});

test('a master that restarts after its failover is being demoted', async () => {
  const { bench, world, monitor, pass } = await watched('sentinel');
  world.kill('server-1');
  await pass(4000);
  const headlines = new Set<string>();
  monitor.on('status', () => headlines.add(headlineOf(monitor.status, 0)[0]));
  world.restart('server-1');
  await pass(15_000);
  expect([...headlines].join()).not.toContain('Split brain');
  expect(monitor.status.health).toBe('healthy');
  expect(bench.call('server-1', 'INFO')).toContain('role:slave');
});

test("a cluster's outage ends when all its nodes have restarted", async () => {
  const { bench, world, monitor, pass } = await watched('cluster');
  for (const name of bench.servers) world.kill(name);
  await pass(4000);
  expect(monitor.failovers).toMatchObject([{ outcome: 'open' }]);
  for (const name of bench.voters) world.kill(name);
  for (const name of bench.names) world.restart(name);
  await pass(6000);
  expect(monitor.failovers).toMatchObject([{ outcome: 'recovered' }]);
});

test('CLUSTER FAILOVER is a switchover without a duration', async () => {
  const { bench, pass, titles, monitor } = await watched('cluster');
  bench.call('server-2', 'CLUSTER', 'FAILOVER');
  await pass(3000);
  const [from, to] = bench.servers.map((name) => bench.addressOf(name));
  expect(titles()).toEqual([`Slots 0-5460: ${from} was replaced by ${to} in a switchover (epoch 4)`]);
  expect(monitor.failovers).toMatchObject([{ totalMs: null, phases: [] }]);
});

test("a master's ranges of slots are named, and the loss of its last slot is no failover", async () => {
  const { bench, monitor, pass } = await watched('cluster');
  const move = (slots: readonly number[], to: string): void => {
    for (const slot of slots) bench.call(to, 'CLUSTER', 'SETSLOT', slot, 'NODE', bench.idOf(to));
    bench.call(to, 'CLUSTER', 'BUMPEPOCH');
  };
  move([0, 5461, 5462], 'master-2');
  await pass(3000);
  expect(printed(monitor.status, true)).toContain('Slots 0, 5461-5462, 10922-16383:');
  expect(printed(monitor.status, true)).toMatch(/master .* 5465 slots\n/);
  expect(printed(monitor.status, true)).not.toContain('0+2');
  move(
    Array.from({ length: 10_922 - 5463 }, (_, index) => 5463 + index),
    'master-2',
  );
  await pass(3000);
  expect(JSON.stringify(bench.call('server-1', 'CLUSTER', 'HISTORY'))).toContain('switched');
  expect(monitor.failovers).toEqual([]);
});

test('a switchover gets no duration when only its voters remember it', async () => {
  const { bench, world, pass } = await watched('cluster');
  bench.call('server-2', 'CLUSTER', 'FAILOVER');
  await pass(3000);
  const restarted = bench.servers.slice(0, 2);
  for (const name of restarted) world.kill(name);
  for (const name of restarted) world.restart(name);
  await pass(3000);
  const later = new Monitor(world.virtualWorld.createProcess('later'), bench.targetOf(), ['vedette-cli']);
  onTestFinished(() => later.stop());
  await Promise.all([later.start(), pass(1000)]);
  expect(later.failovers[0]).toMatchObject({
    title: expect.stringContaining('in a switchover (epoch 4)'),
    totalMs: null,
  });
});
