/** The steps of the careless operator, as data. plan/draw-operator-plan.ts draws them, and careless-operator.ts executes them. */

/** Some members from one end of the operator's list. New members are at its end. */
export interface Selection {
  readonly count: number;
  readonly from: 'start' | 'end';
}

export interface ListChange {
  /** `down`: the members whose machines are down. */
  readonly removes?: Selection | 'down';
  /** The number of new machines; `as many` as it removes. */
  readonly adds?: number | 'as many';
  /** For a group of two or three. `new`: a new machine is the witness. `promoted`: the witness gets data. `demoted`: the last member becomes it. */
  readonly witness?: 'new' | 'promoted' | 'demoted';
  /** `partial`: the operator is called away after the first restart. */
  readonly rollout: 'rolling' | 'at once' | 'partial';
  /** The removed members are stopped before they have left. */
  readonly stopsEarly?: boolean;
}

export type OperatorStep =
  | { readonly step: 'reshard'; readonly shardCount: number; readonly onto?: Selection }
  | { readonly step: 'rebalance'; readonly onto?: Selection }
  | { readonly step: 'accept-loss' | 'resync'; readonly target: string }
  | { readonly step: 'backup' }
  | { readonly step: 'restore'; readonly flags: readonly string[] }
  /** Runs the last command again. */
  | { readonly step: 'repeat' }
  /** Stops a member, starts it with an empty data directory, and waits until it is ready. */
  | { readonly step: 'replace-disk'; readonly target: string }
  | ({ readonly step: 'change-list' } & ListChange);

const REPLICA_ROLE = /^@shard-(\d+)\/(\d+)$/;

/**
 * A target that stands for a machine of a shard, or of the last shard if there are fewer.
 * @param rank 0 is the server with the most data, usually the master
 */
export function serverRole(shard: number, rank: number): string {
  return `@shard-${shard}/${rank}`;
}

export function parseServerRole(target: string): { readonly shard: number; readonly rank: number } | null {
  const match = REPLICA_ROLE.exec(target);
  return match === null ? null : { shard: Number(match[1]), rank: Number(match[2]) };
}
