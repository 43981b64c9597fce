/** What a rule examines, and what it finds. The rules are listed in registry.ts. */
import type { Readings } from '../../reading/instance-responses.js';
import type { AdviceWriter } from '../advice/advice-writer.js';
import type { Step } from '../advice/step.js';
import type { Fact } from '../facts/observed-fact.js';
import type { Judgment } from '../failover-verdict.js';
import type { Finding } from '../status.js';
import type { Group, Peer, Topology } from '../topology.js';
import { type RuleCode, type FindingRef, effectsAt, failoverEffects } from './finding-references.js';

export type JudgedGroup = Group & Judgment;

export interface AssessmentContext {
  readonly readings: Readings;
  readonly topology: Topology;
  readonly groups: readonly JudgedGroup[];
  readonly adviceWriter: AdviceWriter;
}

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
