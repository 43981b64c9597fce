/** A rule examines a topology and yields its findings. */
import type { Readings } from '../../reading/instance-responses.js';
import type { Finding, FindingCode } from '../status.js';
import type { Group, Peer, Server, Topology } from '../topology.js';
import type { Judgement } from '../failover-verdict.js';
import { acceptsClients } from '../write-availability.js';
import type { AdviceWriter } from '../advice/advice-writer.js';
import type { Step } from '../advice/step.js';
import type { Fact } from '../facts/observed-fact.js';

export interface AssessmentContext {
  readonly readings: Readings;
  readonly topology: Topology;
  readonly groups: readonly (Group & Judgement)[];
  readonly adviceWriter: AdviceWriter;
}

/** A finding as a rule produces it. */
export interface Observation extends Omit<Finding, 'commands'> {
  readonly commands: readonly Step[];
  readonly setting?: string;
  /** The finding is only a consequence of others, if each of these references matches one. */
  readonly causedBy?: readonly FindingRef[];
  /** For a diagnosis: the findings that follow from it. */
  readonly explains?: readonly FindingRef[];
  readonly evidence?: readonly Fact[];
  /** Further addresses at which references match this finding. */
  readonly concerns?: readonly string[];
}

/** A reference to the findings that have one of these codes and concern one instance. */
export interface FindingRef {
  /** The instance's address; null for any instance. */
  readonly address: string | null;
  readonly codes: readonly FindingCode[];
  readonly setting?: string;
}

/** Findings with the same title and reason are shown as one, so these two name no instance where that is possible. */
export type Rule<Subject extends AssessmentContext = AssessmentContext> = (
  context: Subject,
) => Iterable<Observation>;

export function serversOf({ master, replicas }: Group): Server[] {
  return [master, ...replicas];
}

export function allServers({ groups, spares }: Topology): Server[] {
  return [...groups.flatMap(serversOf), ...spares.map(({ server }) => server)];
}

export function addressesOf(members: readonly { readonly address: string }[]): string[] {
  return members.map(({ address }) => address);
}

/** Refers to the findings that explain the state of an instance, and to those with the further codes. */
export function causedByInstance(member: Peer, ...further: readonly FindingCode[]): FindingRef {
  return { address: member.address, codes: ['member-trouble', ...faultsOf(member), ...further] };
}

/** Refers to the findings with these codes about any of these instances. */
export function effectsAt(
  instances: readonly { readonly address: string }[],
  ...codes: readonly FindingCode[]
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

function faultsOf({ isAlive, isSuspected, problem, response }: Peer): FindingCode[] {
  if (!isAlive) return ['member-down', 'left-over-sentinels', 'unreachable-address'];
  if (problem?.kind === 'denied') return ['no-access'];
  if (problem?.kind === 'full' || (response !== null && !acceptsClients(response)))
    return ['too-many-clients'];
  if (problem?.kind === 'busy' || problem?.isReached === true) return ['overloaded', 'stalled-command'];
  return problem !== null || isSuspected ? ['unreachable-address', 'passwords-differ'] : [];
}
