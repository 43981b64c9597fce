/** Members of `vedette serve` go through the procedures of the manual, and through explicit faults. */
import { describe, expect, test, vi } from 'vitest';
import { PERMANENT, type Fault, type Procedure } from '../simulator/faults/fault.js';
import type { PlannedMembers, ServedPlan } from '../simulator/plan/plan.js';
import type { Coverage } from '../simulator/report/coverage.js';
import { outcomeReport } from '../simulator/report/outcome-report.js';
import { run } from '../simulator/run/run.js';
import { at } from '../simulator/scenarios/scenarios.js';
import {
  namedScenario,
  SERVED_SCENARIOS,
  servedScenario,
  type ServedScenarioName,
} from '../simulator/scenarios/served-scenarios.js';
import { withVotesOfMasters } from './mutations/votes-of-masters.js';

// A run takes a second or two of CPU time. The long limit only protects against a busy machine.
vi.setConfig({ testTimeout: 600_000 });

async function coverageOfSoundRun(plan: ServedPlan): Promise<Coverage> {
  const outcome = await run(plan);
  expect(outcome.violations, outcomeReport(outcome)).toEqual([]);
  expect(outcome.coverage.get('writes acknowledged')).toBeGreaterThan(0);
  return outcome.coverage;
}

describe.each(['serves', 'waits'] as const)(
  'while the missing members stay away, the group %s if',
  (result) => {
    const names = (Object.keys(SERVED_SCENARIOS) as ServedScenarioName[]).filter(
      (name) => SERVED_SCENARIOS[name].result === result,
    );

    test.each(names)('%s', async (name) => {
      const counted = [...(await coverageOfSoundRun(namedScenario(name, '1'))).keys()];
      const isDemanded = counted.some((each) => each.startsWith('the table demands service'));
      const repairs = counted.filter((each) => each.startsWith('repairs'));
      expect([isDemanded, repairs]).toEqual(
        result === 'serves' ? [true, []] : [false, ['repairs: accept-loss']],
      );
    });
  },
);

describe('no rule is broken by the procedures', () => {
  test.each<[PlannedMembers['shape'], Procedure[]]>([
    ['three', ['rolling restart', 'new password', 'replacement', 'other size']],
    [
      'three',
      ['copied folders', 'cloned machine', 'list of one', 'damaged log', 'damaged vote', 'full disk'],
    ],
    [
      'three',
      [
        'endless script',
        'endless command',
        'script that takes all memory',
        'fatal command',
        'all connections',
      ],
    ],
    ['five', ['other size']],
    ['witness', ['rolling restart', 'replacement']],
    ['cluster', ['replacement']],
  ])('of the shape %s: %j', async (shape, names) => {
    const trials = names.map((name) => at(0, 0, { kind: 'procedure', name }));
    const coverage = await coverageOfSoundRun({ ...servedScenario('1', [], { shape }), trials });
    expect(names.filter((name) => !coverage.has(`procedures: ${name}`))).toEqual([]);
  });
});

test.each(['three', 'cluster'] as const)(
  'after two lost disks the shape %s goes on with accept-loss',
  async (shape) => {
    const faults = ['node-1', 'node-2'].map((target) => at(1000, 100, { kind: 'replacement', target }));
    expect(
      (await coverageOfSoundRun(servedScenario('1', faults, { shape }))).get('repairs: accept-loss'),
    ).toBe(1);
  },
);

describe('the master of a shard that needs votes dies, and only node-2 has its last writes', () => {
  /** The matches in the logs of the two replicas after the death. */
  async function eventsOf(pattern: RegExp, ...more: Fault[]): Promise<string[]> {
    const faults = [
      ...more,
      at(1000, PERMANENT, { kind: 'partition', left: ['node-3'], right: ['node-1'] }),
      at(1300, PERMANENT, { kind: 'kill', target: 'node-1' }),
    ];
    const lines: string[] = [];
    const outcome = await withVotesOfMasters(() =>
      run(
        { ...servedScenario('1', faults, { shape: 'cluster' }), chaosMs: 8000 },
        { logLevel: 'notice', onLogLine: (_atMs, member, line) => lines.push(`${member} ${line}`) },
      ),
    );
    expect(outcome.violations, outcomeReport(outcome)).toEqual([]);
    return lines
      .slice(lines.findIndex((line) => line.includes('FAIL message received')))
      .flatMap((line) =>
        /^node-[23]/.test(line) && pattern.test(line) ? `${line.slice(0, 6)} ${pattern.exec(line)![0]}` : [],
      );
  }

  test('node-3 copies them and takes over if node-2 does not reach the master node-5', async () => {
    const cut = at(100, PERMANENT, { kind: 'partition', left: ['node-2'], right: ['node-5'] });
    expect(await eventsOf(/Copying them|leads its durable group/, cut)).toEqual([
      'node-3 Copying them',
      'node-3 leads its durable group',
    ]);
  });

  test('the last report of the dead master does not send node-3 back to it', async () => {
    expect((await eventsOf(/The master of this shard is node-\d/)).toSorted()).toEqual([
      'node-2 The master of this shard is node-2',
      'node-3 The master of this shard is node-2',
    ]);
  });
});

test('a run repeats the same events, with logs or without', async () => {
  const plan = servedScenario('replay', [at(300, 500, { kind: 'reboot', target: 'node-1' })]);
  const lines: string[] = [];
  const logged = await run(plan, {
    logLevel: 'debug',
    onLogLine: (_atMs, _member, line) => lines.push(line),
  });
  expect(logged.traceHash).toBe((await run(plan)).traceHash);
  expect(lines.length).toBeGreaterThan(0);
});
