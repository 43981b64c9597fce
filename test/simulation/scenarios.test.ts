/** The named scenarios: known causes of split brains and lost writes. No scenario may break a rule. */
import { describe, expect, it, vi } from 'vitest';
import { outcomeReport } from '../simulator/report/outcome-report.js';
import { run, type RunOutcome } from '../simulator/run/run.js';
import { timelineLine } from '../simulator/report/timeline.js';
import { scenarios } from '../simulator/scenarios/known-failures.js';

// A run takes a second or two of CPU time. The long limit only protects against a busy machine.
vi.setConfig({ testTimeout: 600_000 });

/** `trace` has the lines of the timeline and of the members' logs. */
async function outcomeOf(name: string): Promise<{ coverage: RunOutcome['coverage']; trace: string }> {
  const scenario = scenarios.find((each) => each.name === name);
  if (scenario === undefined) throw new Error(`no scenario ${name}`);
  const logs: string[] = [];
  const onLogLine = (_: number, member: string, line: string): void => void logs.push(`${member} ${line}`);
  const outcome = await run(scenario.plan, { logLevel: 'notice', onLogLine });
  expect(outcome.violations, `${scenario.story}\n${outcomeReport(outcome)}`).toEqual([]);
  return { coverage: outcome.coverage, trace: [...outcome.timeline.map(timelineLine), ...logs].join('\n') };
}

/** Events that prove that the scenario took place as described. */
const proofs: Readonly<Record<string, (coverage: RunOutcome['coverage'], trace: string) => void>> = {
  'two sentinels have the same id': (coverage, trace) => {
    for (const clone of ['sentinel-2', 'sentinel-3'])
      expect(trace).toMatch(new RegExp(`${clone} .*Sentinel ID is (c0){20}`));
    expect(coverage.get('promotions')).toBeGreaterThan(0);
  },
  'the source of a slot outbids its target': (coverage, trace) => {
    expect(trace).toMatch(/m2 .*still claims 1 imported slots, with a greater epoch/);
    expect(coverage.get('keys moved by MIGRATE')).toBeGreaterThan(0);
    expect(coverage.get('slot moves made')).toBe(1);
  },
  'a replica is promoted while its master runs': (coverage, trace) => {
    expect(trace).toMatch(/server-2 .*MASTER MODE enabled/);
    expect(coverage.get('writes lost: asynchronous replication')).toBeGreaterThan(0);
    expect(coverage.get('partial resyncs refused')).toBeGreaterThan(0);
  },
  'a switchover prefers a zone whose replica lags': (coverage, trace) => {
    const [, chosen, other] = /chooses .*offset (\d+), preferred zone; .*offset (\d+)/.exec(trace) ?? [];
    expect(Number(chosen)).toBeLessThan(Number(other));
    expect(coverage.get('promotions')).toBe(1);
    expect(coverage.get('writes lost: asynchronous replication')).toBeUndefined();
  },
  'the master dies during a coordinated switchover': (coverage, trace) => {
    expect(trace).toMatch(/sentinel-1 .*-failover-abort.*the master is down/);
    expect(coverage.get('promotions')).toBe(1);
  },
  'the master gives up a coordinated switchover, and dies later': (coverage, trace) => {
    expect(trace).toMatch(/sentinel-1 .*-failover-abort.*the master has given up FAILOVER/);
    expect(coverage.get('promotions')).toBe(1);
  },
  'a hello message brings the greatest epoch': (coverage, trace) => {
    expect(trace.match(/\+new-epoch 9223372036854775807/g)).toHaveLength(3);
    expect(coverage.get('promotions')).toBeUndefined();
  },
  'all servers and sentinels lose power together': (coverage) => expect(coverage.get('power losses')).toBe(6),
  'a master restarts from its log before it is suspected': (coverage) => {
    expect(coverage.get('promotions')).toBeUndefined();
    expect(coverage.get('writes lost: asynchronous replication')).toBeUndefined();
  },
  'a master without persistence restarts before it is suspected': (coverage) => {
    expect(coverage.get('promotions')).toBeUndefined();
    expect(coverage.get('writes lost: asynchronous replication')).toBeGreaterThan(0);
  },
  'a master without persistence restarts, and its replicas refuse it': (coverage) => {
    expect(coverage.get('promotions')).toBe(1);
    expect(coverage.get('writes lost: asynchronous replication') ?? 0).toBeLessThan(20);
  },
  'a master restarts empty, and only the sentinels have guards': (coverage, trace) => {
    expect(trace).not.toContain('Not following this master');
    expect(coverage.get('promotions')).toBe(1);
    expect(coverage.get('writes lost: asynchronous replication') ?? 0).toBeLessThan(20);
  },
  'a master restarts from an old snapshot': (coverage) => {
    expect(coverage.get('starts from a snapshot with keys')).toBe(1);
    expect(coverage.get('promotions')).toBe(1);
    expect(coverage.get('writes lost: asynchronous replication') ?? 0).toBeLessThan(20);
  },
  'a master of a cluster restarts empty before it is suspected': (coverage) => {
    expect(coverage.get('promotions')).toBe(1);
    expect(coverage.get('writes lost: asynchronous replication') ?? 0).toBeLessThan(20);
  },
  'a stale former master is the only candidate': (coverage) => {
    expect(coverage.get('kills')).toBe(2);
    expect(coverage.get('promotions')).toBe(1);
    expect(coverage.get('writes lost: asynchronous replication') ?? 0).toBeLessThan(20);
  },
  'the successor of a stale former master comes back as an empty replica': (coverage) =>
    expect(coverage.get('promotions')).toBe(2),
  'an operator promotes a replica that has lost its dataset': (coverage, trace) => {
    expect(trace).toMatch(/server-2 .*has lost its dataset[^]*server-2 .*MASTER MODE enabled/);
    expect(coverage.get('writes not in the group: saved in a file')).toBeGreaterThan(0);
  },
  'a former master rejoins while its disk fails': (coverage, trace) => {
    expect(trace).toMatch(/server-1 .*cannot be saved.*Input\/output error/);
    expect(coverage.get('writes not in the group: saved in a file')).toBeGreaterThan(0);
  },
  'a master restarts after its AOF was switched off': (_, trace) =>
    expect(trace).toMatch(/server-1 .*Loading the AOF .* although appendonly is no/),
  "an unrelated master gets the master's address while the replicas are away": (coverage) => {
    expect(coverage.get('unrelated masters taken for a restarted one')).toBe(1);
    expect(coverage.get('promotions')).toBe(1);
  },
  "an unrelated master gets a replica's address": (coverage) =>
    expect(coverage.get('unrelated groups at reused addresses')).toBe(1),
  'an operator orders a failover in a healthy group': (coverage) => {
    expect(coverage.get('promotions')).toBe(1);
    expect(coverage.get('writes lost: asynchronous replication')).toBeUndefined();
  },
  'a former master returns with a higher offset': (coverage) => {
    expect(coverage.get('writes not in the group: saved in a file')).toBeGreaterThan(0);
    expect(coverage.get('promotions')).toBe(1);
    expect(coverage.get('full resyncs')).toBeGreaterThan(0);
  },
  'a master is cut off from its replicas but not from the sentinels': (coverage) =>
    expect(coverage.get('promotions')).toBeUndefined(),
  'hello messages bring invalid epochs': (coverage) => expect(coverage.get('promotions')).toBe(1),
  'two masters of a cluster fail together': (coverage) => expect(coverage.get('elections won')).toBe(2),
  'failovers are ordered on both sides of a partition': (coverage) =>
    expect(coverage.get('manual failovers')).toBe(2),
  'a new master fails before the other replica has synchronized with it': (coverage) =>
    expect(coverage.get('elections won')).toBe(2),
  'a replica still has the data of another shard': (coverage) =>
    expect(coverage.get('elections won')).toBe(1),
  'a replica still has the data of another sentinel group': (coverage) =>
    expect(coverage.get('promotions')).toBe(1),
  'the target of a MIGRATE dies before it replies': (coverage) => {
    expect(coverage.get('MIGRATEs that failed')).toBe(1);
    expect(coverage.get('MIGRATEs done')).toBeUndefined();
    expect(coverage.get('promotions')).toBe(1);
  },
  'the replies of a MIGRATE are lost, and the keys are sent again': (coverage) => {
    expect(coverage.get('MIGRATEs that failed')).toBeUndefined();
    expect(coverage.get('slot moves made')).toBe(1);
    expect(coverage.get('keys moved by MIGRATE')).toBeGreaterThan(0);
  },
  'the configuration files of sentinels are mount points': (coverage) => {
    expect(coverage.get('promotions')).toBe(1);
    expect(coverage.get('power losses')).toBe(3);
  },
  'the target of a MIGRATE is paused and replaced': (coverage) => {
    expect(coverage.get('promotions')).toBe(1);
    expect(coverage.get('MIGRATEs that failed')).toBe(1);
    expect(coverage.get('MIGRATEs done')).toBeUndefined();
  },
  'the keys of an abandoned MIGRATE arrive after those of the next one': (coverage) => {
    expect(coverage.get('MIGRATEs that failed')).toBe(1);
    expect(coverage.get('slot moves made')).toBe(2);
  },
  'the target of whole slots dies when it has just taken them': (coverage) => {
    expect(coverage.get('moves of whole slots')).toBe(1);
    expect(coverage.get('elections won')).toBe(1);
  },
  'a node restarts without resetting the links of the others': (coverage) => {
    expect(coverage.get('confirmed failures')).toBeGreaterThan(0);
    expect(coverage.get('power losses')).toBe(1);
  },
  'an operator switches a shard back and forth four times': (coverage) =>
    expect(coverage.get('manual failovers')).toBe(4),
};

describe('the scenario', () => {
  it('has a proof that its fault happened, and each proof has a scenario', () => {
    expect(Object.keys(proofs).sort()).toEqual(scenarios.map(({ name }) => name).sort());
  });

  it.each(scenarios)('$name', async ({ name }) => {
    const { coverage, trace } = await outcomeOf(name);
    proofs[name](coverage, trace);
  });
});
