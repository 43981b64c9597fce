/** Two members and a witness before durable mode is on, as during an upgrade from 0.2.0. */
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { StaleCopy } from '../../../src/serve/decisions/stale-copy.js';
import { Member } from '../../../src/serve/member.js';
import { PASSWORD, type ServedWorld } from '../../../src/simulator/serve/served-world.js';
import { statusAt } from '../../simulation/verdict/served-experiment.js';
import { call, connect, formed, LIMIT_MS, untilReady } from '../../support/served-calls.js';

const WITH_WITNESS = {
  members: ['a', 'b'],
  witnesses: ['c'],
  directives: ['repl-backlog-size 16kb', 'repl-backlog-follows-maxmemory no'],
};

/** The master reports as a member of 0.2.0 does, so the group does not become durable. */
function plainGroup(): ServedWorld {
  const world = formed({ members: ['a'] });
  world.kill('a');
  for (const host of 'abc') world.start(host, WITH_WITNESS);
  const master = world.machine('a').member!;
  Object.defineProperty(master, 'report', {
    get: () => ({ ...Reflect.get(Member.prototype, 'report', master), knowsWitnesses: undefined }),
  });
  untilReady(world, ['a', 'b', 'c']);
  expect(master.report.server?.acknowledgements).toBe(0);
  expect(call(world, 'a', 'INCR', 'n')).toBe(1);
  world.advance(3000);
  return world;
}

function cutOff(world: ServedWorld, others: string[]): () => void {
  const mend = world.virtualWorld.network.partition(['b'], others);
  world.advance(5000);
  return mend;
}

/** Each returns the end of the fault. */
const ABSENCES: Record<string, (world: ServedWorld) => () => void> = {
  killed(world) {
    world.kill('b');
    return () => world.start('b');
  },
  'cut off': (world) => cutOff(world, ['a', 'c']),
  'cut off from the master': (world) => cutOff(world, ['a']),
  'on a paused machine'(world) {
    const ends = [world.freeze('b'), cutOff(world, ['a', 'c'])];
    return () => ends.forEach((end) => end());
  },
  'in a server that hangs'(world) {
    const server = world.virtualWorld.process('b/server')!;
    server.pause();
    world.advance(5000);
    // Otherwise the next write would wait in its socket.
    const ask = connect(world, 'a', 16379);
    ask('AUTH', PASSWORD);
    expect(ask('CLIENT', 'KILL', 'TYPE', 'replica')).toBe(1);
    return () => server.resume();
  },
  'waiting for a full synchronisation'(world) {
    const { config } = world.serverOf('a')!.server;
    Object.assign(config.values, { 'repl-diskless-sync-delay': 10 });
    world.kill('b');
    for (let count = 0; count < 4; count++) call(world, 'a', 'SET', 'large', 'x'.repeat(50_000));
    world.start('b');
    world.until(() => world.serverOf('b') !== null, LIMIT_MS);
    world.advance(2000);
    expect(world.machine('b').member?.report.server?.counts).toBe(false);
    return () => undefined;
  },
};

describe.each(['kill', 'losePower'] as const)('when the master fails by %s', (fault) => {
  test('a current copy takes over', () => {
    const world = plainGroup();
    world[fault]('a');
    expect(call(world, 'b', 'INCR', 'n')).toBe(2);
  });

  test('a copy takes over at once when it is ready after a synchronisation', () => {
    const world = plainGroup();
    ABSENCES['waiting for a full synchronisation'](world);
    untilReady(world, ['b']);
    world[fault]('a');
    world.until(() => world.masters.includes('b'), 3000);
  });

  describe.each(Object.keys(ABSENCES))('a copy that was %s', (absence) => {
    function waitingGroup(): ServedWorld {
      const world = plainGroup();
      const comeBack = ABSENCES[absence](world);
      expect(call(world, 'a', 'INCR', 'n')).toBe(2);
      // The master's log is synced each second.
      if (fault === 'losePower') world.advance(2000);
      world[fault]('a');
      comeBack();
      world.advance(15_000);
      expect(world.masters).toEqual([]);
      expect(world.notesOf('b')).toContainEqual(expect.stringContaining('accept-loss b:6379'));
      return world;
    }

    test('waits until the master returns', () => {
      const world = waitingGroup();
      world.start('a', WITH_WITNESS);
      untilReady(world, ['b']);
      expect(call(world, 'b', 'INCR', 'n')).toBe(3);
    });

    test('waits until the operator accepts the loss', () => {
      const world = waitingGroup();
      expect(world.order('b', 'accept-loss')).toBeNull();
      untilReady(world, ['b']);
      expect(call(world, 'b', 'INCR', 'n')).toBe(2);
    });

    test('takes over if it has caught up before', () => {
      const world = plainGroup();
      const comeBack = ABSENCES[absence](world);
      expect(call(world, 'a', 'INCR', 'n')).toBe(2);
      comeBack();
      world.advance(15_000);
      world[fault]('a');
      expect(call(world, 'b', 'INCR', 'n')).toBe(3);
    });
  });
});

test.each(Object.keys(ABSENCES).filter((name) => name !== 'killed'))(
  'without the rule, a copy that was %s loses a write',
  (absence) => {
    const world = plainGroup();
    for (const name of ['mustEnd', 'isStale'] as const) {
      const mutation = vi.spyOn(StaleCopy.prototype, name).mockReturnValue(false);
      onTestFinished(() => mutation.mockRestore());
    }
    const comeBack = ABSENCES[absence](world);
    expect(call(world, 'a', 'INCR', 'n')).toBe(2);
    world.losePower('a');
    comeBack();
    expect(call(world, 'b', 'INCR', 'n')).toBe(2);
  },
);

test('a stale copy may be busy for long while it catches up', () => {
  const world = plainGroup();
  ABSENCES['waiting for a full synchronisation'](world);
  const server = world.virtualWorld.process('b/server')!;
  server.pause();
  world.advance(5000);
  server.resume();
  untilReady(world, ['b']);
  expect(server.isAlive).toBe(true);
});

test('the status says that the group is not durable, until it is', async () => {
  const world = plainGroup();
  world.kill('b');
  world.kill('a');
  world.start('a', WITH_WITNESS);
  untilReady(world, ['a']);
  expect((await statusAt(world, 'a')).causes.map(({ title }) => title).join()).toContain(
    'Durable mode is not on yet',
  );
  world.start('b');
  untilReady(world, ['b']);
  world.advance(2000);
  expect((await statusAt(world, 'a')).causes.filter(({ severity }) => severity !== 'advice')).toEqual([]);
});
