/** How a finding refers to its causes and effects. */
import type { FindingCode } from '../status.js';
import { serversOf, type Group, type Peer } from '../topology.js';
import { acceptsClients } from '../write-availability.js';

/** The conditions that are shown as causes, but are no findings, and so change neither the health nor a metric. */
export type ConditionCode = 'syncing' | 'waiting' | 'broken-link' | 'small-group' | 'reported';

export type RuleCode = FindingCode | ConditionCode;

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
