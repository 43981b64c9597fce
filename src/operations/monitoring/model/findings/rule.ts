/** A rule looks at a topology and yields its findings. */
import type { Readings } from '../../reading/reading.js';
import type { Finding, FindingCode } from '../status.js';
import type { Group, Peer, Server, Topology } from '../topology.js';
import type { Judgement } from '../verdict.js';
import { takesClients } from '../writes.js';
import type { ServedMembers } from '../served-members.js';
import type { Shell, Step } from './shell.js';

export interface Scene {
  readonly readings: Readings;
  readonly topology: Topology;
  readonly groups: readonly (Group & Judgement)[];
  readonly shell: Shell;
  /** Null unless members of `vedette serve` run the topology. */
  readonly served: ServedMembers | null;
}

/** A finding as a rule makes it. */
export interface Observation extends Omit<Finding, 'commands'> {
  readonly commands: readonly Step[];
  /** The setting that it is about. */
  readonly setting?: string;
  /** It only follows from other findings, if each of these blames meets one. */
  readonly causedBy?: readonly Blame[];
}

/** Points at the findings that have one of these codes and concern this member. */
export interface Blame {
  /** Null: any member. */
  readonly address: string | null;
  readonly codes: readonly FindingCode[];
  readonly setting?: string;
}

/** Findings with the same title and reason are shown as one, so these two name no member where that is possible. */
export type Rule = (scene: Scene) => Iterable<Observation>;

export function serversOf({ master, replicas }: Group): Server[] {
  return [master, ...replicas];
}

export function allServers({ groups, spares }: Topology): Server[] {
  return [...groups.flatMap(serversOf), ...spares.map(({ server }) => server)];
}

export function addressesOf(members: readonly { readonly address: string }[]): string[] {
  return members.map(({ address }) => address);
}

/** Points at the findings that explain the state of a member, and at those with the further codes. */
export function blame(member: Peer, ...further: readonly FindingCode[]): Blame {
  return { address: member.address, codes: ['member-trouble', ...faultsOf(member), ...further] };
}

/** The blames for those members that do not work, whatever their settings are. */
export function blameFaulty(members: readonly Peer[]): Blame[] {
  return members.filter((member) => faultsOf(member).length > 0).map((member) => blame(member));
}

function faultsOf({ isAlive, isSuspected, problem, answer }: Peer): FindingCode[] {
  if (!isAlive) return ['member-down', 'left-over-sentinels', 'unreachable-address'];
  if (problem?.kind === 'denied') return ['no-access'];
  if (problem?.kind === 'full' || (answer !== null && !takesClients(answer))) return ['too-many-clients'];
  if (problem?.kind === 'busy' || problem?.isReached === true) return ['overloaded', 'stalled-command'];
  return problem !== null || isSuspected ? ['unreachable-address', 'passwords-differ'] : [];
}
