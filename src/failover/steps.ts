/**
 * The steps of a failover, as one table. Histories, the terminal, the dashboard and comparisons all read it, so a new step is added here.
 * Every kind of {@link FailoverEvent} must have a row. Pure.
 */
import type { AbortReason, FailoverEvent, HoldReason } from './events.js';
import { addressOf } from './node-ids.js';

/** The events of members, then the steps that only an observer knows. */
export type StepKind =
  | FailoverEvent['kind']
  | 'silent'
  | 'fault'
  | 'repaired'
  | 'requested'
  | 'demoted'
  | 'tilted'
  | 'client'
  | 'other';

/** Formats hold and abort reasons, which Sentinel and Cluster phrase differently. */
export interface ReasonFormatter {
  hold(reason: HoldReason): string;
  abort(reason: AbortReason): string;
}

type EventOf<Kind> = Extract<FailoverEvent, { kind: Kind }>;

export interface StepRule<Kind extends StepKind = StepKind> {
  /**
   * The names under which an observer learns of the step: a channel of Sentinel (with + or -), a line in the log of a node
   * (operations/monitoring/live/cluster-log.ts), or a fault. Each maps to its message template, or to null if only verbose output shows it.
   * `{member}` is the member that the step is about, and `{detail}` is the reason or another detail.
   */
  readonly signals: Readonly<Record<string, string | null>>;
  /** Formats the step for a member's local failover history. Steps without this function appear in no history. */
  readonly describe?: (event: EventOf<Kind>, formatter: ReasonFormatter) => string | null;
  /** The message is a complete sentence. Otherwise the member that reports the step is its grammatical subject. */
  readonly hasSubject?: true;
  /** The step can be the first of a failover. */
  readonly startsFailover?: true;
  /** The phase of a failover that ends with the step. */
  readonly endsPhase?: 'detection' | 'election' | 'promotion' | 'announcement';
  readonly tone?: 'good' | 'bad' | 'doubtful';
}

const verbose = (...signals: string[]) => ({
  signals: Object.fromEntries(signals.map((signal) => [signal, null])),
});

/** The steps, in the order in which they usually happen. */
export const STEPS: { readonly [Kind in StepKind]: StepRule<Kind> } = {
  fault: {
    signals: {
      exit: '{detail}',
      paused: '{member} is frozen',
      cut: '{member} is cut off from the other members',
      link: '{detail}',
    },
    hasSubject: true,
    startsFailover: true,
    tone: 'bad',
  },
  silent: { signals: {}, hasSubject: true },
  requested: { signals: { 'manual-failover': 'is asked to take over' } },
  'found-dead': {
    signals: { '+down-when-refused': '{member} is dead' },
    describe: () => 'the process of the master has ended',
    hasSubject: true,
    startsFailover: true,
  },
  'chain-stopped': {
    signals: { '-down-when-refused': 'several masters died in a row: the timeout applies' },
  },
  'master-refused': {
    signals: { '+empty-master': 'the master has come back without its data' },
    describe: () => 'the master has come back without its data',
    hasSubject: true,
    startsFailover: true,
  },
  suspected: {
    signals: { '+sdown': '{member} does not answer', pfail: '{member} does not answer' },
    describe: ({ peer }) => (peer.role === 'master' ? 'the master is suspected to be down' : null),
    hasSubject: true,
    startsFailover: true,
    tone: 'bad',
  },
  confirmed: {
    signals: { '+odown': '{member} is confirmed as down', fail: '{member} is confirmed as down' },
    describe: ({ agreeing, quorum }) =>
      `the master is confirmed as down: ${agreeing} agree, ${quorum} needed`,
    hasSubject: true,
    startsFailover: true,
    endsPhase: 'detection',
    tone: 'bad',
  },
  'held-back': {
    signals: { '-failover-refused': 'does not fail over: {detail}', 'election-held-back': '{detail}' },
    describe: ({ reason }, formatter) => `does not fail over: ${formatter.hold(reason)}`,
    tone: 'doubtful',
  },
  delayed: verbose('election-scheduled'),
  'epoch-advanced': verbose('+new-epoch'),
  'attempt-started': {
    signals: { '+try-failover': 'starts an election', 'election-started': 'asks for votes ({detail})' },
    describe: ({ epoch, reasons }) =>
      `starts an election in epoch ${epoch}${reasons === undefined ? '' : `: ${reasons}`}`,
    startsFailover: true,
  },
  'vote-cast': {
    ...verbose('+vote-for-leader', 'vote'),
    describe: ({ candidate, votedEpoch }) => `votes for ${candidate} in epoch ${votedEpoch}`,
  },
  'vote-received': {
    signals: {},
    describe: ({ candidate, node, voter }) => (candidate === node ? `has the vote of ${voter}` : null),
  },
  elected: {
    signals: { '+elected-leader': 'wins the election' },
    describe: ({ forced, electedEpoch }) =>
      forced ? 'acts on an admin command' : `wins epoch ${electedEpoch}`,
    endsPhase: 'election',
  },
  'stage-entered': verbose(
    '+failover-state-select-slave',
    '+failover-state-send-slaveof-noone',
    '+failover-state-wait-promotion',
    '+failover-state-reconf-slaves',
  ),
  'replica-chosen': {
    signals: { '+selected-slave': 'chooses {member}' },
    describe: ({ peer, reasons }) =>
      `chooses ${addressOf(peer)}: ${reasons ?? 'the durable group has elected it'}`,
  },
  'choice-refused': {
    signals: {},
    describe: ({ peer, text }) => `${addressOf(peer)} refuses: ${text}`,
    hasSubject: true,
  },
  promoted: {
    signals: { '+promoted-slave': '{member} is a master', promoted: '{member} is a master' },
    describe: ({ peer }) => `${addressOf(peer)} is a master`,
    hasSubject: true,
    endsPhase: 'promotion',
    tone: 'good',
  },
  'configuration-adopted': verbose('+config-update-from'),
  switched: {
    signals: { '+switch-master': 'announces the master {member}' },
    describe: ({ to }) => `announces the master ${addressOf(to)}`,
    startsFailover: true,
    endsPhase: 'announcement',
    tone: 'good',
  },
  client: { signals: { master: '{detail}', lost: null, counter: '{detail}' } },
  reconfiguration: verbose(
    '+slave-reconf-sent',
    '+slave-reconf-inprog',
    '+slave-reconf-done',
    '-slave-reconf-sent-timeout',
    '+slave-reconf-sent-be',
  ),
  ended: {
    signals: {
      '+failover-end': 'the failover is complete',
      '+failover-end-for-timeout': 'not all replicas follow yet',
    },
    describe: ({ timedOut }) => (timedOut ? 'not all replicas follow yet' : 'the failover is complete'),
    hasSubject: true,
  },
  aborted: {
    signals: {
      '-failover-abort-not-elected': 'gives up: too few votes',
      '-failover-abort-no-good-slave': 'gives up: no replica is eligible',
      '-failover-abort-slave-timeout': 'gives up: the replica did not take over',
    },
    describe: ({ reason }, formatter) => `gives up: ${formatter.abort(reason)}`,
    tone: 'doubtful',
  },
  repaired: {
    signals: {
      resumed: '{member} runs again',
      restarted: '{member} runs again',
      healed: '{member} is connected again',
    },
    hasSubject: true,
  },
  cleared: {
    signals: { '-sdown': '{member} answers again', recovered: '{member} answers again' },
    describe: ({ peer }) => (peer.role === 'master' ? 'the master answers again' : null),
    hasSubject: true,
    tone: 'good',
  },
  lapsed: verbose('-odown'),
  demoted: {
    signals: { '+convert-to-slave': '{member} becomes a replica', follows: 'is a replica of {member}' },
  },
  tilted: { signals: { '+tilt': 'waits: its clock has jumped', '-tilt': null } },
  'node-forgotten': { signals: {} },
  other: verbose('+fix-slave-config', '+reboot', 'vote-denied', 'state-fail', 'state-ok'),
};

/** Describes an event for a member's local failover history; null if the history leaves the event out. */
export function describeStep<Kind extends StepKind>(
  kind: Kind,
  event: EventOf<Kind>,
  formatter: ReasonFormatter,
): string | null {
  return STEPS[kind].describe?.(event, formatter) ?? null;
}

/** Maps unknown step names to `other`, because a member of a later release may report steps that this one does not know. */
export function kindOf(name: string): StepKind {
  return Object.hasOwn(STEPS, name) ? (name as StepKind) : 'other';
}
