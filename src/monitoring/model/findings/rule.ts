/** A rule looks at a topology and yields its findings. */
import type { Readings } from '../../reading/reading.js';
import type { Finding } from '../status.js';
import type { Group, Server, Topology } from '../topology.js';
import type { Judgement } from '../verdict.js';
import type { Shell } from './shell.js';

export interface Scene {
  readonly readings: Readings;
  readonly topology: Topology;
  readonly groups: readonly (Group & Judgement)[];
  readonly shell: Shell;
}

/** Findings with the same title and reason are shown as one, so these two name no member where that is possible. */
export type Rule = (scene: Scene) => Iterable<Finding>;

export function serversOf({ master, replicas }: Group): Server[] {
  return [master, ...replicas];
}

export function allServers({ groups, spares }: Topology): Server[] {
  return [...groups.flatMap(serversOf), ...spares.map(({ server }) => server)];
}

export function addressesOf(members: readonly { readonly address: string }[]): string[] {
  return members.map(({ address }) => address);
}
