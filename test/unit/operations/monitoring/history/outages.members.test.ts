/** The history that a monitor keeps of members of `vedette serve`. */
import { expect, onTestFinished, test } from 'vitest';
import { accessToMembers } from '../../../../../src/apps/vedette/target-flags.js';
import { parseMemberName } from '../../../../../src/member/model/member-list.js';
import { Monitor } from '../../../../../src/operations/monitoring/live/monitor.js';
import { settled } from '../../../../simulation/verdict/served-experiment.js';
import { advanceWithPromises } from '../../../../simulator/commands/command-line.js';
import { PASSWORD, ServedWorld } from '../../../../simulator/serve/served-world.js';
import { formed, LIMIT_MS, THREE, untilReady } from '../../../../support/served-calls.js';

async function monitorOf(world: ServedWorld, host: string): Promise<Monitor> {
  const process = world.virtualWorld.createProcess(`watch-${world.nowMs}`);
  const access = accessToMembers(
    process,
    { password: PASSWORD, timeout: 1500 },
    [parseMemberName(host)],
    'fail',
  );
  const { machine, target, cli } = await settled(world, access);
  const monitor = new Monitor(machine, target, cli);
  onTestFinished(() => monitor.stop());
  await settled(world, monitor.start());
  return monitor;
}

test('the slow start of the first master is no outage', async () => {
  const world = new ServedWorld();
  for (const host of THREE.members) world.start(host, THREE);
  const processes = () => [...world.virtualWorld.host('a').processes];
  world.until(() => processes().length > 1, LIMIT_MS);
  const server = processes()[1];
  server.pause();
  world.advance(5000);
  expect((await monitorOf(world, 'b')).failovers).toMatchObject([{ outcome: 'open' }]);
  server.resume();
  untilReady(world, THREE.members);
  expect((await monitorOf(world, 'b')).failovers).toEqual([]);
});

test('a member that catches up reports no failover to a member that is down', async () => {
  const world = formed();
  world.advance(4000);
  const watching = await monitorOf(world, 'b');
  world.kill('a');
  await advanceWithPromises(world.virtualWorld, 4000);
  const [winner] = world.masters;
  const other = winner === 'b' ? 'c' : 'b';
  for (const host of [winner, other]) world.kill(host);
  for (const host of ['a', other]) world.start(host, THREE);
  await advanceWithPromises(world.virtualWorld, 12_000);
  const successorsAt = ({ failovers }: Monitor) => failovers.map(({ successor }) => successor?.split(':')[0]);
  expect(successorsAt(watching)).toEqual([winner, ...world.masters]);
  expect(successorsAt(await monitorOf(world, 'a'))).toEqual(world.masters);
});

test.each([{}, { shardCount: 2 }])(
  'the steps of a failover with the options %j have one epoch and the names of members',
  async (options) => {
    const world = formed({ ...THREE, ...options });
    world.advance(4000);
    const monitor = await monitorOf(world, 'b');
    world.kill('a');
    await advanceWithPromises(world.virtualWorld, 5000);
    expect(monitor.failovers).toMatchObject([{ outcome: 'replaced' }]);
    const [{ epoch, steps }] = monitor.failovers;
    const texts = steps.map(({ observerName, text }) => `${observerName} ${text}`).join('\n');
    expect(new Set(texts.match(/(?<=epoch )\d+/g)), texts).toEqual(new Set([epoch]));
    expect(new Set(steps.flatMap((step) => step.epoch ?? [])), texts).toEqual(new Set([epoch]));
    expect(texts).not.toMatch(/:\d{4}/);
    const events = steps.map(({ event }) => event);
    expect(
      new Set(events.slice(events.indexOf('switched'))).difference(new Set(['switched', 'ended'])),
      texts,
    ).toEqual(new Set());
  },
);
