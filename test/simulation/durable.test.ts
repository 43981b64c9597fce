/** Plans of durable groups: their clients must see one history, and the checkers must see when they do not. */
import { describe, expect, it, vi } from 'vitest';
import { drawDurablePlan } from '../../src/simulator/plan/draw-durable-plan.js';
import { withOperator } from '../../src/simulator/plan/families/index.js';
import type { RunKind } from '../../src/simulator/plan/plan.js';
import { run } from '../../src/simulator/run/run.js';
import {
  cutOffScenario,
  masterAloneWithLogScenario,
} from '../../src/simulator/scenarios/durable-scenarios.js';
import { expectNothingBroken } from '../support/seeds.js';

// A run takes a second or two of CPU time. The long limit only protects against a busy machine.
vi.setConfig({ testTimeout: 600_000 });

const SEEDS_OF_FAULTS: readonly [RunKind, string, string][] = [
  ['sentinel', '1003', 'a replaced member counted as informed although it had voted for another master'],
  ['sentinel', '2226', 'two empty servers began a group of their own and never left it'],
  ['sentinel', '5965', 'nobody told a replaced master of the later term, because its successor was gone'],
  ['sentinel', '8835', 'sentinels left two empty servers in their own group, because its term was later'],
  ['sentinel', '12479', 'sentinels promoted a replica that had never reached its slowly starting master'],
  ['sentinel', '9003248', 'sentinels took an empty server with a group of its own for a later master'],
  ['sentinel', '9000311', 'a restarted master counted writes of its own as data of the group'],
  [
    'sentinel',
    '9008353',
    'a member counted twice, because the connection of its former process seemed to be up',
  ],
  ['sentinel', '2002337', 'sentinels did not know the only replica with the last write'],
  [
    'replication',
    '6012',
    'a new master kept the member whose place it had taken, so too few could answer later',
  ],
  ['replication', '6724', 'the same after FAILOVER to a server that had just come back empty'],
  ['cluster', '5869', 'two candidates that asked their group at the same time gave each other time for ever'],
  ['replication', '6888', 'a master that was no member yet counted its own copy of a write'],
  ['replication', '6000181', 'a client that had asked a former master for its role read old data there'],
  ['replication', '9001183', 'after a crash nobody knew any more who had been the only member of the group'],
  [
    'replication',
    '9002112',
    'a master without a known address stayed a member after an empty server replaced it',
  ],
  [
    'replication',
    '9004967',
    'a new master answered reads in the turn of its promotion without asking anybody',
  ],
  [
    'replication',
    '9005053',
    'a candidate counted its own answer twice, once for the member whose place it had taken',
  ],
  [
    'cluster',
    '9000042',
    'a master that had asked its group once more before its election ended its own term',
  ],
  ['cluster', '9000026', 'a master that had begun a term alone forgot its group when it became a replica'],
  ['cluster', '51', "a replica that connected again and again delayed its master's attempt to lead"],
];

const SEEDS_WITH_OPERATOR: readonly [RunKind, string, string][] = [
  ['sentinel', '125000093', 'a copy stayed recovering, because its master was elected during the handshake'],
  ['sentinel', '122000096', 'sentinels took the OK of a master that did not lead for its election'],
  ['replication', '7110061', 'a master was lost before it knew its own host, and nobody saw its replacement'],
  ['replication', '41000099', 'a candidate waited for a member of a later record, and never asked it'],
  ['replication', '22503127', 'empty servers began groups of their own again and again'],
  [
    'sentinel',
    '22501713',
    "a sentinel's link to the master led to the server that had got its former address",
  ],
  ['sentinel', '22502429', 'a founder that had restarted without the mode did not answer for its id'],
  ['sentinel', '31000013', 'only a former master knew the new address of the member with the last writes'],
  ['replication', '26', 'a replica executed writes after its final snapshot, while it saved its group file'],
  ['replication', '900645', 'a replaced member stayed beside its successor, and later masters waited for it'],
  ['cluster', '1500020', 'a master deleted the keys of a lost slot during the last fsync of its shutdown'],
  ['replication', '93100111', 'a replica discarded its dataset for a snapshot after its final save'],
  ['sentinel', '93000236', 'a later master inherited a raised setting that the group could never commit'],
  ['cluster', '93200196', 'a master stood aside for the older data of a group that it had left itself'],
  ['cluster', '97200136', 'the same, while the last member of that group had more of its stream'],
  [
    'cluster',
    '97200243',
    'each attempt to be elected expired while the group was asked at its former addresses',
  ],
  [
    'replication',
    '95100115',
    'a replica forgot in a restart where the master was that did not know its own host',
  ],
  ['sentinel', '98000043', 'a sentinel took a replica for another one, which had got its former IP address'],
  ['replication', '98100247', 'the simulator replaced a machine before a lower setting had made it spare'],
  ['cluster', '129200150', 'the simulator replaced a needed machine before its new address was recorded'],
  ['sentinel', '129000497', 'a replica did not follow a new master that had moved since its record'],
];

const WITH_PROXY = 'random,proxy,hand-overs';

describe('no rule is broken by the seed that found a fault:', () => {
  it.each(SEEDS_OF_FAULTS)('%s %s: %s', (kind, seed) =>
    expectNothingBroken(
      drawDurablePlan(kind, seed, 'promised'),
      `--kind ${kind} --seed ${seed} --durable promised --operator none`,
    ),
  );

  it.each(SEEDS_WITH_OPERATOR)('%s %s: %s', (kind, seed) =>
    expectNothingBroken(
      withOperator(drawDurablePlan(kind, seed, 'promised')),
      `--kind ${kind} --seed ${seed} --durable promised`,
    ),
  );

  it.each<[RunKind, string, string, string]>([
    [
      'sentinel',
      '22001041',
      'random,proxy',
      'the proxy had followed replicas, and never returned to the named master',
    ],
    [
      'sentinel',
      '600170172',
      'random,proxy',
      'a setting took away the snapshot of a shutdown that had begun',
    ],
    ['sentinel', '600530088', 'random,proxy', 'sentinels took a group with a new id for another one'],
    ['sentinel', '22501873', 'random,proxy', 'the proxy stayed at the server that a stale name had led to'],
    [
      'cluster',
      '9500033',
      'random,proxy',
      'the same before a cluster, where it asked another shard for a session',
    ],
    [
      'sentinel',
      '22002145',
      'random,proxy',
      'the longest history was that of a replica whose load had once failed',
    ],
    [
      'sentinel',
      '9600036',
      'random,proxy',
      'a server had taken over at a new address, where nobody looked for it',
    ],
    [
      'sentinel',
      '68',
      'shutdowns,settings,durable-disks,partial-cuts,trials',
      'only the server that the sentinels took for the master could lead, and it was a replica',
    ],
    [
      'replication',
      '9200334',
      'names',
      'a master with an announced name did not see that it had replaced a member',
    ],
    [
      'replication',
      '9200710',
      'snapshot-races,failed-loads,durable-disks',
      'the operator removed a guest that the group needed',
    ],
    [
      'sentinel',
      '47006541',
      'random',
      'a snapshot of the last term lost against an older one, because its term was unknown',
    ],
    [
      'replication',
      '47000807',
      'random',
      'a master needed one election for each term that a visitor was ahead',
    ],
    [
      'cluster',
      '47000844',
      'random',
      'replicas forgot the failure of a master that the voters still did not reach',
    ],
    [
      'sentinel',
      '47003471',
      WITH_PROXY,
      'two servers followed each other, and only one of them was a member',
    ],
    [
      'sentinel',
      '47003811',
      WITH_PROXY,
      'the only member was a replica that the sentinels took for the master',
    ],
    [
      'sentinel',
      '47005979',
      WITH_PROXY,
      'a master began a change of members that needed a server which was gone',
    ],
    [
      'sentinel',
      '47002024',
      WITH_PROXY,
      'a group that was too small never asked whether its member was replaced',
    ],
    [
      'sentinel',
      '47004194',
      WITH_PROXY,
      'the proxy gave up its commands at a master whose disk did not work',
    ],
    [
      'sentinel',
      '103300017',
      'random,proxy',
      'no sentinel knew the replica with the most data, because its master did not lead',
    ],
    [
      'sentinel',
      '121300157',
      'random,proxy',
      'restarted sentinels did not look for the master that their former one followed',
    ],
    [
      'sentinel',
      '122300265',
      'random,proxy',
      'the first snapshot of a new member had no term, so its writes did not count',
    ],
    ['sentinel', '131520035', 'random,relocations', 'the sentinels knew only a master of an earlier term'],
    ['cluster', '135700368', 'random,relocations', 'two replicas kept one voter each for ever'],
    [
      'cluster',
      '135700086',
      'random,relocations',
      'the simulator took a server for spare that the record lacked',
    ],
    [
      'sentinel',
      '136500177',
      'random,relocations',
      'the operator forced no promotion after a switch-off without a master',
    ],
    [
      'sentinel',
      '136500204',
      'random,relocations',
      'the sentinels knew only a deposed master of an earlier term',
    ],
    [
      'sentinel',
      '137500026',
      'random,relocations',
      'a new master waited again for a surplus member that was away',
    ],
    [
      'sentinel',
      '138500094',
      'random,relocations',
      'beyond the promise a checker demanded the snapshot of a server that was in no group',
    ],
    [
      'sentinel',
      '136300228',
      'random,proxy',
      'a checker demanded the writes of both masters of a plain failover',
    ],
    ['sentinel', '140300145', 'random,proxy', 'sentinels missed a switch-off while they subscribed again'],
    [
      'cluster',
      '141200159',
      'random',
      'a checker expected a snapshot for save points that came during the last step of a shutdown',
    ],
    [
      'cluster',
      '142200679',
      'random',
      'the simulator awaited an election after the former members of a change had left durable mode',
    ],
    [
      'sentinel',
      '143300118',
      'random,proxy',
      'the successor of a hand-over lost its disk, and the third server restarted',
    ],
    ['sentinel', '171000215', 'random', 'after a power failure of all, the longest copy was no voter yet'],
    ['cluster', '173000086', 'random', 'an old snapshot opened a slot again, and only at its source'],
    ['sentinel', '202000359', 'random', 'a sentinel took a new master with a stale name for the old one'],
    ['cluster', '202000394', 'random', 'the simulator moved an empty machine that its group still needed'],
    ['replication', '210070355', 'random', 'the simulator took a needed machine away while it loaded'],
    [
      'sentinel',
      '210220159',
      'random,proxy',
      'a new sentinel monitored a replica, and the others its master',
    ],
    ['sentinel', '320001237', 'random', 'a replaced master handed over to a replica that no sentinel knew'],
    ['sentinel', '500070004', 'random', 'ACCEPT-LOSS at a sentinel passed over masters that do not lead'],
    ['cluster', '500080322', 'random', 'the simulator asked an old snapshot for a key that had moved away'],
    ['cluster', '500560356', 'random', 'the simulator took a shard with the mode off for a durable one'],
    ['sentinel', '500670311', 'random', 'appendfsync always was confirmed before earlier writes were synced'],
    ['sentinel', '600490323', 'random', 'a new server stayed at the replica that a stale name had led to'],
    ['sentinel', '600730082', 'random', 'a member and the empty successor of its master followed each other'],
    ['replication', '600700054', 'random', 'the simulator missed a power failure during a load'],
    [
      'cluster',
      '710000182',
      'random',
      'a replaced master reopened an old import, and stayed out of its shard',
    ],
    ['sentinel', '800000073', 'random', 'a former master applied the stream after its final snapshot'],
    ['cluster', '814000135', 'random', 'replicas forgot the failure of a master that only they reached'],
    ['sentinel', '816000414', 'random', 'a living member was removed in place of the one that was replaced'],
    ['sentinel', '820000465', 'random,proxy', 'the rewrite of a log that was cut lost its place'],
    ['sentinel', '153000071', 'random', 'a stale name with a working link hid another replica'],
    ['replication', '144100203', 'random', 'a raised setting relied on a replica that had just died'],
    [
      'sentinel',
      '145000454',
      'random',
      'sentinels forgot a replica whose stale address was that of the promoted one',
    ],
    [
      'cluster',
      '145200499',
      'random',
      'the simulator awaited writes of a group that needed a machine which was lost without the mode',
    ],
    ['cluster', '131700005', 'random,relocations', 'a deposed master took a new epoch to keep granted slots'],
    [
      'replication',
      '131600272',
      'random,relocations',
      'the simulator awaited an election after one voter was lost and one had left',
    ],
    [
      'sentinel',
      '132300217',
      'random,proxy',
      'a checker expected the log of a machine that was replaced during its load',
    ],
    [
      'sentinel',
      '132300349',
      'random,proxy',
      'a sentinel took an epoch for its own master, whose name had the same stale address',
    ],
    ['sentinel', '121300183', 'random,proxy', 'only the lost master knew the new address of a voter'],
    ['replication', '980005813', 'random', 'a former master stayed recovering after a late hand-over'],
    ['cluster', '1110001551', 'random', 'two lost members with one address stayed voters'],
  ])('%s %s, with %s: %s', (kind, seed, families) =>
    expectNothingBroken(
      withOperator(drawDurablePlan(kind, seed, 'promised'), families.split(',')),
      `--kind ${kind} --seed ${seed} --durable promised --operator ${families}`,
    ),
  );

  it.each([
    ['7475', 'sentinels promoted an empty server while the only one with the data hung'],
    ['9008546', 'a restarted master went on alone while the others chose another one'],
  ])('sentinel %s: %s', (seed) => {
    const plan = drawDurablePlan('sentinel', seed, 'promised');
    expect(run(plan).violations).toEqual([]);
    // The first fault can come before the slow disks have confirmed any write. A second later there are some to lose.
    const faults = plan.faults.map((fault) => ({ ...fault, atMs: fault.atMs + 1000 }));
    const { violations, coverage } = run({ ...plan, faults, chaosMs: plan.chaosMs + 1000 });
    expect(violations).toEqual([]);
    expect(coverage.get('writes acknowledged')).toBeGreaterThan(0);
  });
});

it('after a power failure of all members a candidate asks a further replica that has come to one of them', () => {
  const plan = withOperator(drawDurablePlan('sentinel', '143', 'promised'));
  expect(run({ ...plan, seed: 'mutation-42' }).violations).toEqual([]);
});

it.each(['17', '101'])(
  'two groups of a switch-on become one, though the sentinels know only one (%s)',
  (seed) => {
    const plan = withOperator(drawDurablePlan('sentinel', '22002929', 'promised'));
    expect(run({ ...plan, seed: `mutation-${seed}` }).violations).toEqual([]);
  },
);

it.each(['1', '2'])('the proxy of a cluster breaks no rule while slots move (seed %s)', (seed) =>
  expectNothingBroken(
    withOperator(drawDurablePlan('cluster', seed, 'promised'), ['proxy', 'resharding']),
    `--kind cluster --seed ${seed} --durable promised --operator proxy,resharding`,
  ),
);

it.each(['1', '2', '3'])(
  'a client of a plain master that is cut off reads the past and loses writes (seed %s)',
  (seed) => {
    const { violations } = run(cutOffScenario(seed, 0));
    expect(new Set(violations.map(({ rule }) => rule))).toEqual(new Set(['linearizable']));
    // Both registers and both lists.
    expect(violations).toHaveLength(4);
  },
);

it('a master that goes on with its log after a power failure has every acknowledged write', () => {
  expect(run(masterAloneWithLogScenario('whole-log', 'aof-always')).violations).toEqual([]);
});
