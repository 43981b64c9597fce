/** Runs fixed seeds of each kind, and seeds that once found a fault. A failure prints the command that repeats it. */
import { describe, it, vi } from 'vitest';
import { drawDurablePlan } from '../../src/simulator/plan/draw-durable-plan.js';
import { drawFastMovesPlan, drawPlainPlan, drawPlan } from '../../src/simulator/plan/draw-plan.js';
import { withOperator } from '../../src/simulator/plan/families/index.js';
import { RUN_KINDS, type Plan, type RunKind } from '../../src/simulator/plan/plan.js';
import { expectNothingBroken } from '../support/seeds.js';

// A run takes a second or two of CPU time. The long limit only protects against a busy machine.
vi.setConfig({ testTimeout: 600_000 });

const SEEDS_CONSIDERED = 300;

/** The situations of a plan: each kind of fault alone, and together with each other kind. */
function situationsOf({ faults }: Plan): string[] {
  const kinds = [...new Set(faults.map(({ kind }) => kind))].sort();
  return kinds.flatMap((kind, index) => kinds.slice(index).map((other) => `${kind} ${other}`));
}

/**
 * A few seeds whose plans have all situations of the first {@link SEEDS_CONSIDERED} plans. They depend only on how plans
 * are drawn. `npm run explore` runs other seeds.
 */
function coveringSeeds(draw: (seed: string) => Plan, unfit: readonly string[] = []): string[] {
  let candidates = Array.from({ length: SEEDS_CONSIDERED }, (_, index) => String(index + 1)).map((seed) => ({
    seed,
    uncovered: situationsOf(draw(seed)),
  }));
  candidates = candidates.filter(({ seed }) => !unfit.includes(seed));
  const seeds: string[] = [];
  while (candidates.length > 0) {
    const best = candidates.reduce((a, b) => (b.uncovered.length > a.uncovered.length ? b : a));
    seeds.push(best.seed);
    const covered = new Set(best.uncovered);
    candidates = candidates
      .map(({ seed, uncovered }) => ({ seed, uncovered: uncovered.filter((each) => !covered.has(each)) }))
      .filter(({ uncovered }) => uncovered.length > 0);
  }
  return seeds;
}

/**
 * Seeds whose runs break a rule again when the named fault is put back into the code. Their plans have no commands on
 * shared keys and no slow snapshots.
 */
const SEEDS_OF_FAULTS: readonly [RunKind, string, string][] = [
  ['sentinel', '25', 'a failover stopped when its configuration was saved during TILT'],
  ['sentinel', '1653', 'a late reply about the old master counted for the new one'],
  ['sentinel', '201532', "a save overwrote the master's snapshot while a replica stored it"],
  ['sentinel', '200536', 'the simulator missed the bytes of the last turn of a server that ended itself'],
  ['replication', '40', 'WAIT counted a replica that was still loading its snapshot'],
  ['replication', '44206', 'a server did not save and refused writes after its clock was set back'],
  ['replication', '200198', 'a server refused writes for ever after its disk had failed once'],
  ['replication', '200214', 'CLIENT PAUSE did not end after the clock was set back'],
  ['replication', '301687', 'the simulator forgot the writes that a server had loaded with a snapshot'],
  ['cluster', '1835', 'the simulator saw only the first key of a DEL with several keys'],
];

describe.each(RUN_KINDS)('%s seeds break no rule:', (kind) => {
  const plain = (seed: string): Plan => withOperator(drawPlan(kind, seed));
  const durable = (seed: string): Plan => withOperator(drawDurablePlan(kind, seed, 'promised'));

  it.each(coveringSeeds(plain))('%s', (seed) =>
    expectNothingBroken(plain(seed), `--kind ${kind} --seed ${seed}`),
  );

  // In these plans no client can write from the first fault to the last, so the runs show nothing. Other seeds have their situations.
  const withoutWrites = { sentinel: [], replication: ['25'], cluster: ['175'] }[kind];

  it.each(coveringSeeds(durable, withoutWrites))('%s, durable', (seed) =>
    expectNothingBroken(durable(seed), `--kind ${kind} --seed ${seed} --durable promised`),
  );
});

describe('no rule is broken by the seed that found a fault:', () => {
  it.each(SEEDS_OF_FAULTS)('%s %s: %s', (kind, seed) =>
    expectNothingBroken(drawPlainPlan(kind, seed), `--kind ${kind} --seed ${seed} --plain`),
  );

  it.each<[RunKind, string, string]>([
    ['sentinel', '3100035', 'no replica was eligible after the master had come back as a replica'],
    ['cluster', '3100100', "a replica that took over kept the keys of its former shard's slots"],
    [
      'cluster',
      '3100177',
      'an empty master won its slots back with a new epoch, and its successor copied it',
    ],
    ['cluster', '3100480', 'a node that imported a slot never learnt of its owner, so the slot stayed open'],
    ['replication', '3200256', 'the simulator started a server before it had repaired the disk'],
    ['replication', '3200324', 'the simulator took a group for settled while its master shut down'],
    ['cluster', '3400025', 'the checker missed deletions that reached a replica after the end of its master'],
    ['sentinel', '3400068', 'no replica was eligible after the master had died in TILT mode'],
    ['cluster', '47001017', 'a trial expected full coverage although a master without replicas hung'],
  ])('%s %s, with an operator: %s', (kind, seed) =>
    expectNothingBroken(withOperator(drawPlan(kind, seed)), `--kind ${kind} --seed ${seed}`),
  );

  it.each([
    ['389', 'settings,relocations', "the checker did not know the data at a replica's former address"],
    ['47000396', 'random,hand-overs,outages', 'the checker took the successor of a hand-over for a choice'],
    [
      '9100008',
      'shutdowns,snapshot-races,settings,shared-addresses',
      'a sentinel ran its due work without a pause while it was behind with its input',
    ],
  ])('sentinel %s, with %s: %s', (seed, families) =>
    expectNothingBroken(
      withOperator(drawPlan('sentinel', seed), families.split(',')),
      `--kind sentinel --seed ${seed} --operator ${families}`,
    ),
  );

  it.each([
    ['365', 'a master took slots with the epoch in which it had just granted others'],
    ['1472', "a former master's claims got the epoch of its successor"],
    ['1588', 'the source of a move key by key outbid the target, and then nobody had the slot'],
  ])('cluster %s: %s', (seed) =>
    expectNothingBroken(
      drawFastMovesPlan('cluster', seed),
      `--kind cluster --seed ${seed} --fast-moves --operator none`,
    ),
  );
});
