/** The leadership step by step, with the full list of actions after each input. */
import { beforeEach, describe, expect, it } from 'vitest';
import type { MemberId } from '../../../../src/failover/durable/term.js';
import { toEpoch } from '../../../../src/failover/epoch.js';
import { SentinelLeadership } from '../../../../src/failover/sentinel/sentinel-leadership.js';
import type {
  LeadershipAction,
  LeadershipFacts,
  LeadershipInput,
  ObservedReplica,
} from '../../../../src/failover/sentinel/sentinel-leadership-types.js';

/** A replica whose last INFO came at `infoAtMs`; `at` computes its age. */
type Member = Omit<ObservedReplica, 'infoAgeMs'> & { infoAtMs: number | null };

function member(name: string, facts: Partial<Member> = {}): Member {
  return {
    name,
    runId: name,
    priority: 100,
    isInPreferredZone: false,
    offset: 10n,
    suspected: false,
    connected: true,
    silentMs: 0,
    infoAtMs: null,
    masterLinkDownMs: 0,
    dataGeneration: 1,
    promotionRefused: null,
    durable: null,
    reportNumber: 0,
    reportsMaster: false,
    followsPromoted: false,
    masterLinkUp: false,
    ...facts,
  };
}

function brief(actions: readonly LeadershipAction[]): string[] {
  return actions.map((action) => {
    switch (action.do) {
      case 'report': {
        const { occurrence } = action;
        switch (occurrence.kind) {
          case 'stage-entered':
            return occurrence.stage;
          case 'reconfiguration':
            return `${occurrence.replica} ${occurrence.stage}`;
          case 'ended':
            return occurrence.timedOut ? 'ended for timeout' : 'ended';
          case 'aborted':
            return `aborted: ${occurrence.reason.cause}`;
          default:
            return `${occurrence.kind} ${occurrence.replica}`;
        }
      }
      case 'persist':
        return `persist ${action.epoch}`;
      case 'promote':
      case 'point':
      case 'advertise':
      case 'switch':
      case 'switchover':
        return `${action.do}! ${action.replica}`;
      case 'give-up':
        return action.noGoodReplica ? 'give up: no good replica' : 'give up';
      default:
        return action.do;
    }
  });
}

const CHOSEN_X = ['replica-chosen x', 'sending-promotion', 'promote! x', 'awaiting-promotion'];
const PROMOTED_X = ['promoted x', 'reconfiguring', 'advertise! x', 'demote-master'];

let members: Member[];
let options: {
  parallelSyncs: number;
  coordinated: boolean;
  acting: boolean;
  successor: string | null;
  isMasterLost: boolean;
  masterService: LeadershipFacts['masterService'];
  membersOnly: boolean;
};
let leadership: SentinelLeadership;

beforeEach(() => {
  members = [member('x', { offset: 20n }), member('y'), member('z')];
  options = {
    parallelSyncs: 1,
    coordinated: false,
    acting: true,
    successor: null,
    isMasterLost: false,
    masterService: { kind: 'unconfirmed' },
    membersOnly: false,
  };
  leadership = new SentinelLeadership(toEpoch(7), 1000, 1000, 'promotion');
});

function around(nowMs: number): LeadershipFacts {
  return {
    acting: options.acting,
    replicas: members.map((each) => ({
      ...each,
      infoAgeMs: each.infoAtMs === null ? null : nowMs - each.infoAtMs,
    })),
    limits: {
      maxSilentMs: 5000,
      maxInfoAgeMs: 5000,
      maxMasterLinkDownMs: 11_000,
      membersOnly: options.membersOnly,
    },
    failoverTimeoutMs: 10_000,
    reconfigurationTimeoutMs: 3000,
    isMasterLost: options.isMasterLost,
    isMasterClosed: false,
    isMasterDown: false,
    masterSilentMs: 0,
    masterService: options.masterService,
    downAfterMs: 1000,
    successor: options.successor,
    parallelSyncs: options.parallelSyncs,
  };
}

function step(
  nowMs: number,
  input: Exclude<LeadershipInput['kind'], `master-${string}`> | { refused: string } = 'look',
): string[] {
  const given: LeadershipInput =
    typeof input === 'object'
      ? { kind: 'promotion-refused', text: input.refused, isUnsafe: input.refused.startsWith('NOTSAFE') }
      : input === 'promotion-refused'
        ? { kind: input, text: '', isUnsafe: false }
        : { kind: input };
  return brief(leadership.step(given, nowMs, around(nowMs)));
}

/** A replica replies to INFO. */
function report(name: string, nowMs: number, facts: Partial<Member> = {}): void {
  members = members.map((each) =>
    each.name === name ? { ...each, infoAtMs: nowMs, reportNumber: each.reportNumber + 1, ...facts } : each,
  );
}

function change(name: string, facts: Partial<Member>): void {
  members = members.map((each) => (each.name === name ? { ...each, ...facts } : each));
}

function reportAll(nowMs: number): void {
  for (const { name } of members) report(name, nowMs);
}

/** Runs the leadership until it advertises the new master. */
function promoteX(): void {
  reportAll(1001);
  step(1001);
  report('x', 1002, { reportsMaster: true });
  step(1002);
  step(1003, 'configuration-recorded');
}

describe('the choice of a replica', () => {
  it('the leader first asks all replicas for INFO', () => {
    expect(brief(leadership.begin())).toEqual(['selecting', 'ask-all']);
  });

  it('the leader chooses as soon as all replicas have replied since the failure', () => {
    report('x', 1001);
    report('y', 1001);
    expect(step(1001)).toEqual([]);
    report('z', 1002);
    expect(step(1002)).toEqual(CHOSEN_X);
  });

  it('INFO from before the failure does not count', () => {
    reportAll(999);
    report('y', 1001);
    expect(step(1001)).toEqual([]);
    expect(leadership.wakeAtMs(1001, around(1001))).toBe(1050);
    expect(step(1050)).toEqual(['replica-chosen y', 'sending-promotion', 'promote! y', 'awaiting-promotion']);
  });

  it('the leader waits longer when no replica has replied, then gives up with a reason for each', () => {
    change('z', { priority: 0 });
    expect(step(1050)).toEqual([]);
    expect(leadership.wakeAtMs(1050, around(1050))).toBe(2000);
    const actions = leadership.step({ kind: 'look' }, 2000, around(2000));
    expect(brief(actions)).toEqual(['aborted: no-good-replica', 'give up: no good replica']);
    const aborted = actions[0];
    expect(aborted).toMatchObject({
      occurrence: {
        reason: {
          refusals: [
            { replica: 'x', refusal: { kind: 'stale-info' } },
            { replica: 'y', refusal: { kind: 'stale-info' } },
            { replica: 'z', refusal: { kind: 'priority-zero' } },
          ],
        },
      },
    });
  });

  it('the leader waits for the reply of a silent replica if there is no other', () => {
    members = [member('x', { silentMs: 60_000 })];
    expect(step(1100)).toEqual([]);
    change('x', { silentMs: 0 });
    report('x', 1200);
    expect(step(1200)).toEqual(CHOSEN_X);
  });

  it('the leader gives up at once when all have replied and all are refused', () => {
    members = [member('x', { priority: 0 }), member('y', { suspected: true })];
    expect(step(1000)).toEqual(['aborted: no-good-replica', 'give up: no good replica']);
  });

  it('the leader does not wait for replicas that are down', () => {
    change('y', { suspected: true });
    change('z', { connected: false });
    report('x', 1001);
    expect(step(1001)).toEqual(CHOSEN_X);
  });
});

describe('the promotion', () => {
  it('the promotion counts when the replica reports the role master, and is reported when it is on disk', () => {
    reportAll(1001);
    step(1001);
    report('x', 1002);
    expect(step(1002)).toEqual([]);
    report('x', 1003, { reportsMaster: true });
    expect(step(1003)).toEqual(['persist 7']);
    expect(leadership.advertised).toBeNull();
    expect(leadership.recorded).toBe('x');
    expect(step(1006, 'configuration-recorded')).toEqual([...PROMOTED_X, 'point! y', 'y sent']);
    expect(leadership.advertised).toBe('x');
  });

  it('INFO from before the order does not prove the promotion', () => {
    change('x', { reportsMaster: true });
    reportAll(1001);
    expect(step(1001)).toEqual(CHOSEN_X);
    expect(step(1002)).toEqual([]);
  });

  it('a failed write of the configuration is repeated, and the new address is not advertised before it succeeds', () => {
    reportAll(1001);
    step(1001);
    report('x', 1002, { reportsMaster: true });
    step(1002);
    expect(step(1003, 'configuration-not-recorded')).toEqual([]);
    expect(leadership.wakeAtMs(1003, around(1003))).toBe(1103);
    expect(step(1103)).toEqual(['persist 7']);
    expect(step(1104, 'configuration-recorded').slice(0, 4)).toEqual(PROMOTED_X);
  });

  it('the leader gives up when the replica refuses, dies or exceeds the timeout', () => {
    const endings: [string, () => string[]][] = [
      ['refused', () => step(1002, { refused: 'NOPERM' })],
      ['down', () => (change('x', { suspected: true }), step(1002))],
      ['timeout', () => step(11_001)],
    ];
    for (const [why, ending] of endings) {
      members = [member('x')];
      leadership = new SentinelLeadership(toEpoch(7), 1000, 1000, 'promotion');
      reportAll(1001);
      step(1001);
      expect(ending(), why).toEqual(['aborted: promotion-failed', 'give up']);
    }
  });

  it('a coordinated failover orders the live master to hand over, and cancels that after the timeout', () => {
    leadership = new SentinelLeadership(toEpoch(7), 1000, 1000, 'switchover');
    change('x', { masterLinkUp: true });
    reportAll(1001);
    expect(step(1001)).toEqual([
      'replica-chosen x',
      'sending-promotion',
      'switchover! x',
      'awaiting-promotion',
    ]);
    expect(step(11_001)).toEqual(['cancel-switchover', 'aborted: promotion-failed', 'give up']);
  });

  describe('while the master runs FAILOVER', () => {
    beforeEach(() => {
      leadership = new SentinelLeadership(toEpoch(7), 1000, 1000, 'switchover');
      change('x', { masterLinkUp: true });
      reportAll(1001);
      step(1001);
    });

    it('only INFO from after the command shows that the master has given up', () => {
      options.masterService = { kind: 'serving', requestedAtMs: 1001 };
      expect(step(1002)).toEqual([]);
      options.masterService = { kind: 'serving', requestedAtMs: 1101 };
      expect(step(1102)).toEqual(['cancel-switchover', 'aborted: promotion-failed', 'give up']);
    });

    it('a replica that has taken over is recorded although the master is ODOWN', () => {
      options.isMasterLost = true;
      report('x', 1002, { reportsMaster: true });
      expect(step(1002)).toEqual(['persist 7']);
    });
  });
});

describe('the other replicas', () => {
  beforeEach(promoteX);

  it('replicas are reconfigured one at a time with parallel-syncs 1, and the failover ends with the last one', () => {
    expect(leadership.watches('y')).toBe(true);
    report('y', 1100, { followsPromoted: true });
    expect(step(1100)).toEqual(['y in-progress']);
    report('y', 1200, { masterLinkUp: true });
    expect(step(1200)).toEqual(['y done', 'point! z', 'z sent']);
    report('z', 1300, { followsPromoted: true, masterLinkUp: true });
    expect(step(1300)).toEqual(['z in-progress', 'z done', 'ended', 'switch! x']);
    expect(leadership.stage).toBe('over');
  });

  it('the leader does not wait for replicas that are down', () => {
    report('y', 1100, { followsPromoted: true, masterLinkUp: true });
    step(1100);
    change('z', { suspected: true, connected: false });
    expect(step(1101)).toEqual(['ended', 'switch! x']);
  });

  it('the leader gives up on a replica that does not follow, and continues with the next one', () => {
    expect(leadership.wakeAtMs(1100, around(1100))).toBe(4003);
    expect(step(4003)).toEqual(['y timed-out', 'point! z', 'z sent']);
  });

  it('all remaining replicas get the order at the failover timeout, and the failover ends', () => {
    report('y', 1100, { followsPromoted: true });
    step(1100);
    expect(step(11_003)).toEqual([
      'ended for timeout',
      'ended',
      'point! z',
      'z sent-best-effort',
      'switch! x',
    ]);
  });

  it('the failover ends when the promoted replica dies, so that the next one can begin', () => {
    change('x', { suspected: true });
    expect(step(1100)).toEqual(['ended', 'switch! x']);
  });
});

it('several replicas are reconfigured at a time with a greater parallel-syncs', () => {
  options.parallelSyncs = 2;
  reportAll(1001);
  step(1001);
  report('x', 1002, { reportsMaster: true });
  step(1002);
  expect(step(1003, 'configuration-recorded')).toEqual([
    ...PROMOTED_X,
    'point! y',
    'y sent',
    'point! z',
    'z sent',
  ]);
});

it('in TILT mode a finished write is recorded, and the failover continues afterwards', () => {
  reportAll(1001);
  step(1001);
  report('x', 1002, { reportsMaster: true });
  expect(step(1002)).toEqual(['persist 7']);
  options.acting = false;
  expect(step(1003, 'configuration-recorded')).toEqual(PROMOTED_X);
  expect(step(1004)).toEqual([]);
  options.acting = true;
  expect(step(1005)).toEqual(['point! y', 'y sent']);
});

it('replicas are reconfigured one at a time with parallel-syncs 0', () => {
  options.parallelSyncs = 0;
  reportAll(1001);
  step(1001);
  report('x', 1002, { reportsMaster: true });
  step(1002);
  expect(step(1003, 'configuration-recorded')).toEqual([...PROMOTED_X, 'point! y', 'y sent']);
});

it('the failover ends at once without other replicas', () => {
  members = [member('x')];
  reportAll(1001);
  step(1001);
  report('x', 1002, { reportsMaster: true });
  step(1002);
  expect(step(1003, 'configuration-recorded')).toEqual([...PROMOTED_X, 'ended', 'switch! x']);
});

describe('in a durable group', () => {
  const TERM = { number: 3, owner: 'a'.repeat(40) as MemberId };
  const IN_GROUP = { durable: { isMember: true, historyTerm: TERM } };
  const REFUSED = { refused: 'NOTSAFE Acknowledged writes could be lost' };

  beforeEach(() => {
    members = [
      member('x', { ...IN_GROUP, offset: 20n }),
      member('y', { ...IN_GROUP, offset: 19n, priority: 1 }),
    ];
    options.membersOnly = true;
    reportAll(1001);
    expect(step(1001)).toEqual(CHOSEN_X);
  });

  it('the leader chooses again with new INFO when the replica may lack acknowledged writes', () => {
    expect(step(1010, REFUSED)).toEqual(['choice-refused x', 'selecting', 'ask-all']);
    report('x', 1011);
    report('y', 1011, { offset: 21n });
    expect(step(1011)).toEqual(['replica-chosen y', 'sending-promotion', 'promote! y', 'awaiting-promotion']);
  });

  it('the leader gives up when the refused replica still is the best one', () => {
    step(1010, REFUSED);
    reportAll(1011);
    expect(step(1011)).toEqual(['aborted: promotion-failed', 'give up']);
  });

  it('the leader gives up after three refusals', () => {
    for (const [nowMs, best] of [
      [1010, 'y'],
      [1020, 'x'],
    ] as const) {
      step(nowMs, REFUSED);
      reportAll(nowMs + 1);
      report(best, nowMs + 1, { offset: BigInt(nowMs) });
      expect(step(nowMs + 1)).toContain(`promote! ${best}`);
    }
    expect(step(1030, REFUSED)).toEqual(['aborted: promotion-failed', 'give up']);
  });

  it('the leader gives up at once when the replica refuses for another reason', () => {
    expect(step(1010, { refused: 'NOPERM' })).toEqual(['aborted: promotion-failed', 'give up']);
  });

  it('the silence of a replica that asks the members does not end its promotion, but five seconds do', () => {
    change('x', { suspected: true });
    expect(step(2500)).toEqual([]);
    expect(leadership.wakeAtMs(2500, around(2500))).toBe(6001);
    expect(step(6001)).toEqual(['aborted: promotion-failed', 'give up']);
  });

  it('a replica follows the new master while the configuration is written, and the servers save their roles later', () => {
    const accepted = leadership.step({ kind: 'promotion-accepted' }, 1010, around(1010));
    expect(accepted.slice(1)).toEqual([{ do: 'gather', replicas: ['y'], to: 'x' }]);
    expect(brief(accepted)[0]).toBe('persist 7');
    expect(step(1020, 'configuration-recorded')).toEqual([...PROMOTED_X.slice(0, -1), 'point! y', 'y sent']);
    report('y', 1030, { followsPromoted: true, masterLinkUp: true });
    expect(step(1030)).toEqual([
      'y in-progress',
      'y done',
      'save-role',
      'disconnect-clients',
      'save-role',
      'ended',
      'switch! x',
    ]);
  });

  it('a replica that leads already is adopted without an order', () => {
    leadership = new SentinelLeadership(toEpoch(8), 2000, 2000, 'adoption');
    options.successor = 'y';
    expect(step(2000)).toEqual([]);
    report('y', 2001, { reportsMaster: true });
    expect(step(2001)).toEqual(['replica-chosen y', 'persist 8', 'gather']);
    expect(step(2002, 'configuration-recorded').slice(0, 3)).toEqual([
      'promoted y',
      'reconfiguring',
      'advertise! y',
    ]);
  });

  it('nothing is promoted when the replica that should be adopted does not lead any more', () => {
    leadership = new SentinelLeadership(toEpoch(8), 2000, 2000, 'adoption');
    reportAll(2001);
    expect(step(2001)).toEqual(['aborted: promotion-failed', 'give up']);
  });

  it('the leader does not wait for a master that dies while it hands over', () => {
    leadership = new SentinelLeadership(toEpoch(8), 2000, 2000, 'switchover');
    reportAll(2001);
    expect(step(2001)).toContain('switchover! x');
    options.isMasterLost = true;
    expect(step(3100)).toEqual(['cancel-switchover', 'aborted: promotion-failed', 'give up']);
  });

  it('a replica that is no member is promoted only if the loss of writes is accepted', () => {
    members = [member('x', { durable: { isMember: false, historyTerm: null } })];
    leadership = new SentinelLeadership(toEpoch(8), 2000, 2000, 'promotion');
    reportAll(2001);
    expect(step(2001)).toEqual(['aborted: no-good-replica', 'give up: no good replica']);
    leadership = new SentinelLeadership(toEpoch(9), 2000, 2000, 'lossy-promotion');
    const actions = leadership.step({ kind: 'look' }, 2001, around(2001));
    expect(actions).toContainEqual({ do: 'promote', replica: 'x', acceptsLoss: true });
  });
});

it.each(['BUSY running a script', 'LOADING the dataset'])(
  'a planned failover promotes no replica if the master replies %s',
  (text) => {
    members = [member('x', { infoAtMs: 1000, masterLinkUp: true })];
    leadership = new SentinelLeadership(toEpoch(7), 1000, 1000, 'planned-switchover');
    const refusal = { kind: 'master-refused', text } as const;
    const actions = [{ kind: 'look' } as const, refusal, refusal]
      .flatMap((input) => leadership.step(input, 1001, around(1001)))
      .filter((action) => action.do !== 'report');
    expect(actions.map((action) => action.do)).toEqual(['switchover', 'fence', 'give-up']);
  },
);
