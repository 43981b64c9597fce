import { describe, expect, it } from 'vitest';
import {
  correctionFor,
  durableOrdering,
  mayCorrectNow,
  type CorrectionFacts,
} from '../../../../src/sentinel/failover/replica-role-corrections.js';
import { parseDurableReport } from '../../../../src/sentinel/instances/durable-mode-info.js';

const RETURNED_MASTER: CorrectionFacts = {
  nowMs: 20_000,
  masterIsSane: true,
  reportedRole: 'master',
  reportedRoleSinceMs: 10_000,
  followsMaster: false,
  masterSinceMs: 10_000,
  lastSuspectedMs: null,
  lastCorrectedMs: null,
  cameBackEmpty: false,
  confirmedFromMs: null,
  isBeingPromoted: false,
  ordering: 'unknown',
  queuePosition: 0,
  publishPeriodMs: 2000,
  failoverTimeoutMs: 60_000,
};

describe('the correction of a returned master', () => {
  it('it waits until a newer configuration would have arrived', () => {
    expect(correctionFor(RETURNED_MASTER)).toEqual({ kind: 'convert-to-slave', fromMs: 18_000 });
  });

  it('it comes at once in a durable group, where one sentinel after the other may do it', () => {
    const behind = { ...RETURNED_MASTER, ordering: 'behind', lastSuspectedMs: 9000 } as const;
    expect(correctionFor(behind)?.fromMs).toBe(10_000);
    expect(correctionFor({ ...behind, queuePosition: 2 })?.fromMs).toBe(10_100);
    expect(correctionFor({ ...behind, lastCorrectedMs: 10_001 })?.fromMs).toBe(18_001);
  });

  it('a server that leads the group later than the monitored master is never corrected', () => {
    const ahead = { ...RETURNED_MASTER, ordering: 'ahead' } as const;
    expect(correctionFor(ahead)).toBeNull();
    expect(correctionFor({ ...ahead, reportedRole: 'replica' })).toBeNull();
  });
});

it('a replica of another server is corrected after the failover timeout, and earlier in a durable group', () => {
  const astray = { ...RETURNED_MASTER, reportedRole: 'replica' } as const;
  expect(correctionFor(astray)).toEqual({ kind: 'fix-slave-config', fromMs: 70_000 });
  expect(correctionFor({ ...astray, ordering: 'behind' })?.fromMs).toBe(18_000);
  expect(mayCorrectNow(astray, 18_000)).toBe(true);
  expect(mayCorrectNow({ ...astray, masterIsSane: false }, 18_000)).toBe(false);
});

describe('the standing of a server in a durable group', () => {
  const server = (
    state: string,
    term: number,
    group = 'ours',
    members = 3,
  ): { durable: ReturnType<typeof parseDurableReport> } => ({
    durable: parseDurableReport(
      new Map([
        ['min_replicas_to_acknowledge', '2'],
        ['durable_state', state],
        ['durable_term', String(term)],
        ['durable_group', group],
        ['durable_members', String(members)],
      ]),
    ),
  });
  const master = { leadingTerm: 7, ...server('leading', 7) };

  it('a master whose setting exceeds the size of its group is not behind another group', () => {
    const durable = parseDurableReport(
      new Map([
        ['min_replicas_to_acknowledge', '3'],
        ['durable_recorded_acknowledgements', '1'],
        ['durable_state', 'leading'],
        ['durable_group', 'ours'],
        ['durable_members', '3'],
      ]),
    );
    expect(durableOrdering({ leadingTerm: 7, durable }, server('leading', 1, 'other'))).toBe('behind');
  });

  it.each([
    ['leading', 8, 'ahead'],
    ['leading', 6, 'behind'],
    ['following', 8, 'ahead'],
    ['following', 7, 'behind'],
    ['not-leading', 8, 'behind'],
    ['apart', 7, 'behind'],
    ['apart', 8, 'unknown'],
    ['standing', 6, 'unknown'],
    ['nonsense', 6, 'unknown'],
  ])('a server that is %s in term %i is %s', (state, term, standing) => {
    expect(durableOrdering(master, server(state, term))).toBe(standing);
  });

  it('empty servers in a group of their own are behind, whatever its term', () => {
    expect(durableOrdering(master, server('leading', 8, 'other', 1))).toBe('behind');
    expect(durableOrdering(master, server('leading', 8, 'other', 2))).toBe('behind');
    expect(durableOrdering(master, server('leading', 8, 'other', 3))).toBe('ahead');
  });

  it('the master with the data is ahead of a monitored one that has come back empty', () => {
    const empty = { leadingTerm: 7, ...server('leading', 7, 'other', 1) };
    expect(durableOrdering(empty, server('leading', 2))).toBe('ahead');
    expect(durableOrdering(empty, server('leading', 8, 'third', 1))).toBe('unknown');
  });

  it('it is unknown while the monitored master does not lead', () => {
    expect(durableOrdering({ ...master, leadingTerm: null }, server('leading', 8))).toBe('unknown');
  });
});
