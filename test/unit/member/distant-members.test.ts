/** Members of `vedette serve` that are far apart. Their answers take longer than the timeouts that suit one data center. */
import { expect, test } from 'vitest';
import { ServedWorld } from '../../simulator/serve/served-world.js';
import { call, formed, THREE, untilReady } from '../../support/served-calls.js';

test.each([300, 700])(
  'with round trips of %i ms the group fails over, and keeps its new master',
  (roundTripMs) => {
    const latency = { minMs: 0.48 * roundTripMs, maxMs: 0.52 * roundTripMs };
    const world = formed({ ...THREE, downAfterMs: 3000 }, new ServedWorld({ latency }));
    const leaders = () =>
      ['b', 'c'].flatMap((host) => {
        const { group } = world.serverOf(host)!.replication;
        return group.isLeading && group.status().isInSync
          ? [`${host} in term ${group.status().promised.number}`]
          : [];
      });
    expect(call(world, 'b', 'INCR', 'n')).toBe(1);
    world.losePower('a');
    world.until(() => leaders().length === 1, 20_000);
    const first = leaders();
    expect(call(world, 'b', 'INCR', 'n')).toBe(2);
    expect(call(world, 'c', 'INCR', 'n')).toBe(3);
    world.advance(5000);
    untilReady(world, ['b', 'c']);
    expect(leaders()).toEqual(first);
  },
);
