/** `vedette status --can-stop` in the states that a rolling restart passes through. */
import { describe, expect, test } from 'vitest';
import type { SimulatedWorld } from '../../../../simulator/world/simulated-world.js';
import { ClusterWorld } from '../../../../support/cluster-world.js';
import { MASTER_NAME, SentinelWorld } from '../../../../support/sentinel-world.js';
import { runVedetteIn } from '../../../../support/virtual-commands.js';

/** Long enough that no instance is suspected during a test. */
const PATIENT = { downAfterMs: 60_000 };

function addressOf(world: SimulatedWorld, name: string): string {
  const { address, port } = world.member(name);
  return `${address}:${port}`;
}

function statusOf(world: SimulatedWorld, ...flags: string[]): ReturnType<typeof runVedetteIn> {
  const seed = addressOf(world, world instanceof ClusterWorld ? 'm3' : 'sentinel-1');
  return runVedetteIn(world.virtualWorld, ['status', seed, ...flags]);
}

/** The answer in one line; null if the instance may stop. */
async function blockerOf(world: SimulatedWorld, name: string): Promise<string | null> {
  const { status, output } = await statusOf(world, '--can-stop', addressOf(world, name));
  expect(output).toMatch(/^(# .*\n)+(\S*vedette-cli .*\n)?$/);
  expect(status).toBe(output.includes('may stop now') ? 0 : 1);
  return status === 0 ? null : output.replaceAll(/\n(# )?/g, ' ');
}

/** Does what the guide's loop does before it restarts an instance. */
async function untilItMayStop(world: SimulatedWorld, name: string): Promise<void> {
  for (let seconds = 0; ; seconds++) {
    const blocker = await blockerOf(world, name);
    if (blocker === null) return;
    expect(seconds, blocker).toBeLessThan(60);
    const [, host, command] = /vedette-cli .*-h (\S+) -p \d+ (.*) $/.exec(blocker) ?? [];
    if (command !== undefined) world.call(world.nameOf(host), ...command.split(' '));
    world.advance(1000);
  }
}

describe('with sentinels', () => {
  test.each(['sentinel-3', 'server-3'])(
    'nothing stops while %s is missing, although the group is healthy',
    async (name) => {
      const world = SentinelWorld.of(3, 3, PATIENT);
      await untilItMayStop(world, 'server-2');
      world.kill(name);
      world.advance(5000);
      expect((await statusOf(world)).status).toBe(0);
      for (const other of ['sentinel-2', 'server-2'])
        expect(await blockerOf(world, other)).toContain(`${addressOf(world, name)} is down.`);
      world.restart(name);
      await untilItMayStop(world, 'sentinel-2');
    },
  );

  test('nothing stops while two sentinels do not reach each other', async () => {
    const world = SentinelWorld.of(3, 3, PATIENT);
    world.virtualWorld.network.partition(['sentinel-2'], ['sentinel-3']);
    world.advance(5000);
    expect(await blockerOf(world, 'sentinel-1')).toContain(
      `${addressOf(world, 'sentinel-2')} is not in contact with ${addressOf(world, 'sentinel-3')}.`,
    );
  });

  test('nothing stops while a replica has no link', async () => {
    const world = SentinelWorld.of(3, 3, PATIENT);
    world.virtualWorld.network.partition(['server-1'], ['server-3']);
    world.advance(30_000);
    expect(await blockerOf(world, 'server-2')).toContain(addressOf(world, 'server-3'));
  });

  test.each([
    [
      'applies no writes',
      (world: SentinelWorld) => world.call('server-3', 'CLIENT', 'PAUSE', 20_000, 'WRITE'),
    ],
    ['is stopped by a signal', (world: SentinelWorld) => world.pause('server-3')],
  ])('nothing stops while a replica %s, although its link is up', async (_, pause) => {
    const world = SentinelWorld.of(3, 3, PATIENT);
    await untilItMayStop(world, 'server-2');
    pause(world);
    world.call('server-1', 'SET', 'key', 'value');
    expect(await blockerOf(world, 'server-2')).toContain(addressOf(world, 'server-3'));
  });

  test('a replica may lag behind the writes that follow the start of the check', async () => {
    const world = SentinelWorld.of(3, 3, PATIENT);
    await untilItMayStop(world, 'server-2');
    world.processOf('server-1').timers.after(100, () => {
      world.virtualWorld.network.partition(['server-1'], ['server-3']);
      world.send('server-1', ['SET', 'key', 'value'], () => undefined);
    });
    expect(await blockerOf(world, 'server-2')).toBeNull();
  });

  test('a master gets no switchover while the replicas would refuse its login', async () => {
    const world = SentinelWorld.of(3, 3, PATIENT);
    for (const name of ['server-1', 'server-2', 'server-3']) {
      world.call(name, 'ACL', 'SETUSER', 'replication', 'on', '>word', '+@all');
      world.call(name, 'CONFIG', 'SET', 'masteruser', 'replication');
      if (name !== 'server-1') world.call(name, 'CONFIG', 'SET', 'masterauth', 'word');
    }
    await untilItMayStop(world, 'server-2');
    const blocker = await blockerOf(world, 'server-1');
    expect(blocker).toContain('Set its masterauth');
    expect(blocker).not.toContain('SENTINEL FAILOVER');
    world.call('server-1', 'CONFIG', 'SET', 'masterauth', 'word');
    await untilItMayStop(world, 'server-1');
  });

  test('nothing stops while a sentinel waits for votes', async () => {
    const world = SentinelWorld.of(3, 3, PATIENT);
    await untilItMayStop(world, 'server-2');
    world.virtualWorld.network.partition(['sentinel-2'], ['sentinel-1', 'sentinel-3']);
    world.send('sentinel-2', ['SENTINEL', 'FAILOVER', MASTER_NAME, 'COORDINATED'], () => undefined);
    expect(await blockerOf(world, 'server-2')).toContain('is running a failover');
  });

  test('a master stops only after the switchover that the answer names', async () => {
    const world = SentinelWorld.of(3, 3, PATIENT);
    await untilItMayStop(world, 'server-2');
    expect(await blockerOf(world, 'server-1')).toContain(`SENTINEL FAILOVER ${MASTER_NAME} COORDINATED`);
    expect(world.role('server-1')).toBe('master');
    await untilItMayStop(world, 'server-1');
    expect(world.role('server-1')).toBe('slave');
  });

  test('the loop moves a group to new servers', async () => {
    const world = SentinelWorld.of(2, 3, PATIENT);
    world.call('server-1', 'SET', 'key', 'value');
    for (const name of ['server-3', 'server-4']) world.startServer(name, 'server-1');
    world.call('server-4', 'CONFIG', 'SET', 'replica-priority', 1);
    for (const name of ['server-2', 'server-1']) {
      await untilItMayStop(world, name);
      world.kill(name);
      for (const sentinel of ['sentinel-1', 'sentinel-2', 'sentinel-3'])
        world.call(sentinel, 'SENTINEL', 'FORGET', MASTER_NAME, ...addressOf(world, name).split(':'));
    }
    await untilItMayStop(world, 'server-3');
    expect([world.masterAt('sentinel-2'), world.call('server-4', 'GET', 'key')]).toEqual([
      'server-4',
      'value',
    ]);
  });

  test('neither the only sentinel stops, nor a replica that the master needs', async () => {
    const world = SentinelWorld.of(3, 1, { ...PATIENT, quorum: 1 });
    await untilItMayStop(world, 'server-2');
    expect(await blockerOf(world, 'sentinel-1')).toContain('It is the only sentinel');
    world.call('server-1', 'CONFIG', 'SET', 'min-replicas-to-write', 2);
    expect(await blockerOf(world, 'server-2')).toContain('would refuse writes without it');
  });

  test('an unknown address and a seed that is down are refused', async () => {
    const world = SentinelWorld.of(2, 3, PATIENT);
    const { status, output } = await statusOf(world, '--can-stop', 'other:1\nreboot', '--json');
    expect([status, JSON.parse(output)]).toEqual([
      1,
      { canStop: false, reason: expect.stringContaining('not among') },
    ]);
    expect((await statusOf(world, '--can-stop', 'other:1\nreboot')).output).toMatch(/^(# .*\n)+$/);
    world.kill('sentinel-1');
    expect(await blockerOf(world, 'server-2')).not.toBeNull();
  });
});

describe('in a cluster', () => {
  test('nothing stops while a node is missing or a slot is open', async () => {
    const world = ClusterWorld.of(3, 2);
    await untilItMayStop(world, 'r1-1');
    world.kill('r1-2');
    expect(await blockerOf(world, 'r1-1')).toContain(`${addressOf(world, 'r1-2')} is`);
    world.restart('r1-2');
    await untilItMayStop(world, 'r1-1');
    world.call('m1', 'CLUSTER', 'SETSLOT', 0, 'MIGRATING', String(world.call('m2', 'CLUSTER', 'MYID')));
    expect(await blockerOf(world, 'r1-1')).toMatch(/slot/i);
  });

  test('a master stops only after its replica has taken over', async () => {
    const world = ClusterWorld.of(3, 1);
    await untilItMayStop(world, 'r1-1');
    expect(await blockerOf(world, 'm1')).toMatch(
      `-h ${world.address('r1-1')} -p ${world.member('r1-1').port} CLUSTER FAILOVER`,
    );
    await untilItMayStop(world, 'm1');
    expect(world.claimants(0)).toEqual(['r1-1']);
  });
});
