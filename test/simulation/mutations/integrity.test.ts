/** Deliberate faults in the consistency check, in the checksums and the watermark of the log, and in keeping rewound writes. */
import { at } from '../../simulator/scenarios/scenarios.js';
import { servedScenario } from '../../simulator/scenarios/served-scenarios.js';
import { FileChecksums } from '../../../src/engine/persistence/aof/file-checksums.js';
import { AofTail } from '../../../src/engine/persistence/aof/aof-tail.js';
import { WatermarkFile } from '../../../src/engine/persistence/aof/fsync-watermark.js';
import { FingerprintWalk } from '../../../src/engine/persistence/fingerprint/fingerprint-walk.js';
import { ValueHasher } from '../../../src/engine/persistence/fingerprint/value-hasher.js';
import { RewindPoints } from '../../../src/failover/durable/rewind-points.js';
import { FingerprintComparison } from '../../../src/replication/consistency/fingerprint-comparison.js';
import { Consistency } from '../../../src/replication/consistency/consistency.js';
import { CheckedGroup } from '../../support/checked-group.js';
import { DEAD_WRITE } from '../../support/diverged-group.js';
import { testMutations, testMutationsWith } from './mutation.js';
import { patch, patchGetter } from './patch.js';
import { withProcedure } from './served-plans.js';

testMutations([
  {
    name: 'a consistency check ignores values',
    apply: () => patch(ValueHasher, 'step', () => () => true),
    plan: withProcedure('flipped bit in memory'),
    rules: ['stream-prefix'],
  },
  {
    name: "a fingerprint depends on the server's clock",
    apply: () => patch(FingerprintWalk, 'expiryOf', () => (entry) => entry.keyspace.nowMs),
    plan: (seed) => ({
      ...servedScenario(seed, [at(0, 0, { kind: 'clock-jump', target: 'node-2', byMs: 50 })]),
      chaosMs: 2500,
      checksIntegrity: true,
    }),
    rules: ['true-alarms'],
  },
  {
    name: 'a log that has lost synced writes counts as complete',
    apply: () => patch(WatermarkFile, 'findLoss', () => () => null),
    plan: (seed) =>
      // With `always` the journal would restore the writes.
      servedScenario(
        seed,
        [
          at(100, 5000, { kind: 'kill', target: 'node-3' }),
          at(4800, 4000, { kind: 'kill', target: 'node-1' }),
          at(4800, 200, { kind: 'damage', target: 'node-2', file: 'log', harm: 'emptied' }),
        ],
        { persistence: 'aof-everysec' },
      ),
    rules: ['durable-writes'],
  },
]);

/** Each returns whether the rule with its name holds. */
const RULES = {
  'wrong-server-named'(group: CheckedGroup) {
    group.diverge('a', ['EXPIRE', 'key-1', 1000]);
    return group.dissenters().join() === 'a differs';
  },
  /** `c` lacks the last write, so `b` would be the best placed. */
  'outvoted-not-elected'(group: CheckedGroup) {
    group.diverge('b', ['SET', 'key-1', 'wrong']);
    group.verify();
    group.advance(500);
    group.each('c', 'kill');
    group.write();
    group.each('a', 'kill');
    group.each('c', 'start');
    group.write();
    return group.masters.join() === 'c';
  },
  'one-offset'(group: CheckedGroup) {
    group.call('a', 'EVAL', "for i = 1, 2000 do redis.call('SET', i, i) end", 0);
    const { members } = group.verifyAround([['DEL', 1500]]);
    // After a false difference the second round would agree, on one key fewer.
    return members.every(({ state, keys }) => state === 'agrees' && keys === 2001);
  },
  'no-corrupt-reads'(group: CheckedGroup) {
    group.killWithRareWrite();
    group.editLog('b', 'rare', (text) => text.replace('=1000', '=9000'));
    group.onStartFailure = () => undefined;
    group.each('b', 'start');
    group.advance(1000);
    return !group.member('b').isRunning || group.call('b', 'GET', 'rare') !== 'balance=9000';
  },
  /** The volume of `b` is rolled back, which no server can notice. */
  'last-copy-kept'(group: CheckedGroup) {
    group.advance(2000);
    const earlier = group.filesOf('b').filter(([path]) => path.includes('appendonlydir'));
    group.killWithRareWrite();
    for (const [path, text] of earlier) group.member('b').host.disk.put(path, text);
    group.each('bc', 'start');
    group.write();
    group.each('a', 'start');
    group.awaitReturn();
    return group.keptWrites.some(([name, text]) => name.startsWith('lost-') && text.includes('rare'));
  },
  'whole-after-rewind'(group: CheckedGroup) {
    group.divergeMaster(DEAD_WRITE)();
    group.until(() => group.stage === 'loading');
    group.each('abc', 'kill');
    group.each('a', 'start');
    group.until(() => group.stateOf('a')!.hasStarted);
    return !group.stateOf('a')!.status().isRecovering;
  },
};

const MUTATIONS = [
  [
    'a consistency check ignores expiry times',
    'wrong-server-named',
    () => patch(FingerprintWalk, 'expiryOf', () => () => -1),
  ],
  [
    "the master's data always count as right",
    'wrong-server-named',
    () =>
      patch(
        FingerprintComparison,
        'chooseReference',
        () =>
          ([master]) =>
            master,
      ),
  ],
  [
    'a server that differs from the majority campaigns like the others',
    'outvoted-not-elected',
    () => patchGetter(Consistency, 'isOutvoted', () => false),
  ],
  [
    'a key is not hashed before it changes',
    'one-offset',
    () => patch(FingerprintWalk, 'beforeChange', () => () => undefined),
  ],
  [
    'a log with a wrong checksum is loaded',
    'no-corrupt-reads',
    () => patchGetter(FileChecksums, 'mismatch', () => null),
  ],
  [
    'a rewind keeps nothing',
    'last-copy-kept',
    () => patch(AofTail, 'copyTo', () => (_write, done) => done(null)),
  ],
  [
    'a rewind takes acknowledged writes for unacknowledged ones',
    'last-copy-kept',
    () => patch(RewindPoints, 'lacksAcknowledged', () => () => false),
  ],
  [
    'a rewind leaves the watermark',
    'whole-after-rewind',
    () => patch(WatermarkFile, 'remove', () => (done) => done(null)),
  ],
] as const;

testMutationsWith<keyof typeof RULES>(
  (rule) => (RULES[rule](new CheckedGroup()) ? null : { rule, report: `${rule} is broken` }),
  MUTATIONS.map(([name, rule, apply]) => ({ name, apply, plan: () => rule, rules: [rule] })),
);
