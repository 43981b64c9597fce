/** The name of a data server tells in which group it starts. */
import type { PlannedMembers } from './plan.js';

export const FIRST_GROUP = '1';
/** The process of the proxy. */
export const PROXY = 'proxy';

/** In a cluster `m2`, `r2-1` and `node-1/shard-2` belong to the second shard; other servers all belong to one group. */
export function groupOf(name: string): string {
  return /(?:^[mr]|\/shard-)(\d+)/.exec(name)?.[1] ?? FIRST_GROUP;
}

/** As {@link groupOf}, for a server of `vedette serve`. */
export function shardNumberOf(name: string): number {
  return Number(groupOf(name));
}

export function isInFirstGroup(name: string): boolean {
  return groupOf(name) === FIRST_GROUP;
}

const MACHINE_COUNTS = {
  three: 3,
  four: 4,
  five: 5,
  six: 6,
  seven: 7,
  two: 2,
  witness: 3,
  cluster: 9,
} as const;
export const SHARD_SIZE = 3;
/** The careless operator has so many machines in all. A `--cluster` has more. */
export const MAX_MACHINES = 12;
export const MAX_CLUSTER_MACHINES = 16;

/** The shortest and the longest list of the careless operator, with the witness. */
export function listLengthsOf({ shape }: Pick<PlannedMembers, 'shape'>): [min: number, max: number] {
  return shape === 'cluster' ? [9, 13] : [SHARD_SIZE, 7];
}

export function machineName(number: number): string {
  return `node-${number}`;
}

/** The machines on which `vedette serve` starts. */
export function machinesOf({ shape }: Pick<PlannedMembers, 'shape'>): string[] {
  return Array.from({ length: MACHINE_COUNTS[shape] }, (_, index) => machineName(index + 1));
}

export function witnessesOf(members: Pick<PlannedMembers, 'shape'>): string[] {
  return members.shape === 'witness' ? machinesOf(members).slice(-1) : [];
}

/** The machines that keep the clients' keys, with their witness. In a cluster the clients use only the first shard. */
export function groupMachinesOf(members: Pick<PlannedMembers, 'shape'>): string[] {
  return machinesOf(members).slice(0, members.shape === 'cluster' ? SHARD_SIZE : undefined);
}
