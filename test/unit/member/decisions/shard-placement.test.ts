import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { placeShards, type Machine } from '../../../../src/member/decisions/shard-placement.js';
import { parseMemberName, type MemberName } from '../../../../src/member/model/member-list.js';
import { SEED } from '../../../support/fixed-seeds.js';

const RUNS = { seed: SEED, numRuns: 100 };
const counts = fc.integer({ min: 1, max: 24 });
const anyMachines = fc.array(fc.nat(4), { minLength: 1, maxLength: 9 }).map(machinesIn);

function machinesIn(zones: readonly number[]): Machine[] {
  return zones.map((zone, index) => ({ name: parseMemberName(`m${index}`), zone: `z${zone}` }));
}

function evenMachines(count: number, zoneCount = count): Machine[] {
  return machinesIn(Array.from({ length: count }, (_, index) => index % zoneCount));
}

/** The difference between the machines that occur most and least often. */
function spreadOf(names: readonly MemberName[], machines: readonly Machine[]): number {
  const loads = machines
    .map(({ name }) => names.filter((each) => each === name).length)
    .sort((a, b) => a - b);
  return loads.at(-1)! - loads[0];
}

function arrivals(before: readonly MemberName[][], after: readonly MemberName[][]): MemberName[] {
  return before.flatMap((names, index) => after[index].filter((name) => !names.includes(name)));
}

test('from any placement each shard gets distinct machines in as many zones as possible, and then stays', async () => {
  const holds = fc.property(
    anyMachines,
    counts,
    anyMachines,
    counts,
    (former, formerCount, machines, count) => {
      const present = placeShards(former, [], formerCount);
      const placed = placeShards(machines, present, count);
      const zoneCount = (some: readonly Machine[]): number => new Set(some.map(({ zone }) => zone)).size;
      expect(placed).toHaveLength(count);
      for (const names of placed) {
        const own = machines.filter(({ name }) => names.includes(name));
        const size = Math.min(3, machines.length);
        expect([names.length, own.length, zoneCount(own)]).toEqual([
          size,
          size,
          Math.min(3, zoneCount(machines)),
        ]);
      }
      for (const { zone } of machines)
        expect(
          spreadOf(
            placed.flat(),
            machines.filter((each) => each.zone === zone),
          ),
        ).toBeLessThan(2);
      expect(placeShards(machines, placed, count)).toEqual(placed);
      expect(placeShards(machines.toReversed(), present, count)).toEqual(placed);
    },
  );
  await fc.assert(holds, RUNS);
});

test('zones of equal size give all machines equally many servers and masters', async () => {
  const holds = fc.property(
    fc.integer({ min: 1, max: 4 }),
    fc.integer({ min: 1, max: 3 }),
    counts,
    (zones, size, count) => {
      const machines = evenMachines(zones * size, zones);
      const placed = placeShards(machines, [], count);
      expect(spreadOf(placed.flat(), machines)).toBeLessThan(2);
      expect(
        spreadOf(
          placed.map(([master]) => master),
          machines,
        ),
      ).toBeLessThan(2);
    },
  );
  await fc.assert(holds, RUNS);
});

test('an added machine takes only its share, and added shards move no server', async () => {
  const holds = fc.property(fc.integer({ min: 3, max: 9 }), counts, counts, (size, count, added) => {
    const before = placeShards(evenMachines(size), [], count);
    const grown = evenMachines(size + 1);
    const share = Math.floor((3 * count) / grown.length);
    expect(arrivals(before, placeShards(grown, before, count))).toEqual(
      new Array(share).fill(grown[size].name),
    );
    expect(arrivals(before, placeShards(evenMachines(size), before, count + added))).toEqual([]);
  });
  await fc.assert(holds, RUNS);
});

test('a replacement takes exactly the servers of the machine that leaves', async () => {
  const holds = fc.property(anyMachines, counts, ([leaving, ...others], count) => {
    const before = placeShards([leaving, ...others], [], count);
    const after = placeShards([{ ...leaving, name: parseMemberName('new') }, ...others], before, count);
    expect(arrivals(before, after)).toHaveLength(
      before.flat().filter((name) => name === leaving.name).length,
    );
  });
  await fc.assert(holds, RUNS);
});

test('fewer masters than machines lie in different zones', () => {
  const machines = machinesIn([0, 0, 0, 1, 1, 1, 2, 2, 2]);
  const zones = placeShards(machines, [], 3).map(
    ([master]) => machines.find(({ name }) => name === master)?.zone,
  );
  expect(zones.sort()).toEqual(['z0', 'z1', 'z2']);
});
