/** What a rule examines, what it finds, and how it refers to the causes and effects of that. The rules are listed in registry.ts. */
import type { Readings } from '../../reading/instance-responses.js';
import type { AdviceWriter } from '../advice/advice-writer.js';
import type { Step } from '../advice/step.js';
import type { Fact } from '../facts/observed-fact.js';
import type { Judgment } from '../failover-verdict.js';
import type { Finding, FindingCode } from '../status.js';
import { serversOf, type Group, type Peer, type Topology } from '../topology.js';
import { acceptsClients } from '../write-availability.js';

export type JudgedGroup = Group & Judgment;

export interface AssessmentContext {
  readonly readings: Readings;
  readonly topology: Topology;
  readonly groups: readonly JudgedGroup[];
  readonly adviceWriter: AdviceWriter;
}

/** The conditions that are shown as causes, but are no findings, and so change neither the health nor a metric. */
export type ConditionCode = 'syncing' | 'waiting' | 'broken-link' | 'small-group' | 'reported';

export type RuleCode = FindingCode | ConditionCode;

/** Explanations with the same title and reason are shown as one, so these two name no instance where that is possible. */
export interface Explanation {
  /** Replaces the severity of the rule. */
  readonly severity?: Finding['severity'];
  readonly title: string;
  readonly members?: readonly string[];
  readonly reason: string;
  readonly commands?: readonly Step[];
  readonly evidence?: readonly Fact[];
  /** For instances that are down, which the title names: when they failed, if that is known. */
  readonly absence?: { readonly sinceMs: number | null };
  readonly setting?: string;
  /** Further addresses at which references match this finding. */
  readonly concerns?: readonly string[];
  /** This is only a consequence of other findings, if each of these references matches one. */
  readonly causedBy?: readonly FindingRef[];
  /** The findings that follow from this one. */
  readonly explains?: readonly FindingRef[];
  /** The findings that follow from this one unless they have another cause. */
  readonly mayExplain?: readonly FindingRef[];
  /** The findings that only guess at what this one knows, and are dropped. */
  readonly replaces?: readonly FindingRef[];
  /** Completes its causes: the first of them gets its reason, and the last one its commands, which are a last resort. */
  readonly isDetail?: true;
}

export type Explanations = Iterable<Explanation>;

/** An explanation with the code and the severity of its rule. */
export interface Observation extends Explanation {
  readonly code: RuleCode;
  readonly severity: Finding['severity'];
  readonly members: readonly string[];
  readonly commands: readonly Step[];
}

/** A reference to the findings that have one of these codes and concern one instance. */
export interface FindingRef {
  /** The instance's address; null for any instance. */
  readonly address: string | null;
  readonly codes: readonly RuleCode[];
  readonly setting?: string;
}

/** Refers to the findings that explain the state of an instance, and to those with the further codes. */
export function causedByInstance(member: Peer, ...further: readonly RuleCode[]): FindingRef {
  return { address: member.address, codes: ['member-trouble', 'syncing', ...faultsOf(member), ...further] };
}

/** Refers to the findings with these codes about any of these instances. */
export function effectsAt(
  instances: readonly { readonly address: string }[],
  ...codes: readonly RuleCode[]
): FindingRef[] {
  return instances.map(({ address }) => ({ address, codes }));
}

/** Refers to the findings which say that a failover of this group would fail, or could not be checked. */
export function failoverEffects(group: Group): FindingRef[] {
  return effectsAt(
    [...serversOf(group), ...group.voters],
    'no-quorum',
    'no-successor',
    'shared-host',
    'unchecked',
  );
}

/** Refers to the findings about those instances that do not work, whatever their settings are. */
export function causedByFaulty(members: readonly Peer[]): FindingRef[] {
  return members.filter((member) => faultsOf(member).length > 0).map((member) => causedByInstance(member));
}

function faultsOf({ isAlive, isSuspected, problem, response }: Peer): RuleCode[] {
  if (!isAlive) return ['member-down', 'left-over-sentinels', 'unreachable-address'];
  if (problem?.kind === 'denied') return ['no-access'];
  if (problem?.kind === 'full' || (response !== null && !acceptsClients(response)))
    return ['too-many-clients'];
  if (problem?.kind === 'busy' || problem?.isReached === true) return ['overloaded', 'stalled-command'];
  return problem !== null || isSuspected ? ['unreachable-address', 'passwords-differ'] : [];
}

/** What follows if these sentinels cannot do their work. A failover depends on them only if the others are too few. */
export function effectsOfSentinels(sentinels: readonly Peer[], group: JudgedGroup): FindingRef[] {
  const others = group.voters.filter(
    (voter) => voter.isAlive && !sentinels.some(({ address }) => address === voter.address),
  );
  const own = effectsAt(sentinels, 'disagreement', 'no-quorum');
  return others.length >= group.votes.needed
    ? own
    : [
        ...own,
        ...failoverEffects(group),
        ...effectsAt([group.master], 'disagreement'),
        ...effectsAt(group.voters.length === 1 ? [group.master] : [], 'one-host'),
      ];
}

export function matches({ address, codes, setting }: FindingRef, observation: Observation): boolean {
  const isSameSetting = setting === undefined || (observation.setting ?? setting) === setting;
  return (
    codes.includes(observation.code) &&
    isSameSetting &&
    (address === null || concernedBy(observation).includes(address))
  );
}

export function concernedBy({ members, concerns = [] }: Observation): readonly string[] {
  return [...members, ...concerns];
}
