/** The answers of the members of a topology. The model is made from these values alone. */
import type { NodeView } from '../../client/cluster-nodes.js';
import type { Fields } from './member-text.js';

export type Mode = 'sentinel' | 'cluster';

/** The questions that a member gets: those for a sentinel, for a server that sentinels monitor, or for a cluster node. */
export type MemberKind = 'sentinel' | 'server' | 'node';

export interface Problem {
  /** `refused`: no connection. `silent`: no reply in time. `denied`: wrong credentials. `unexpected`: another reply than asked for. */
  readonly kind: 'refused' | 'silent' | 'denied' | 'unexpected';
  readonly text: string;
  /** When the first question without an answer was asked, on the monotonic clock. */
  readonly sinceMs: number;
}

/** One master as one sentinel sees it. */
export interface SentinelView {
  readonly name: string;
  /** The address that clients get. During a failover it changes before the fields do. */
  readonly master: string;
  readonly fields: Fields;
  readonly replicas: readonly Fields[];
  readonly sentinels: readonly Fields[];
  /** The reply to SENTINEL CKQUORUM, error or not. */
  readonly quorumCheck: string;
}

/** A cluster as one node sees it. */
export interface ClusterView {
  readonly myself: NodeView;
  readonly nodes: ReadonlyMap<string, NodeView>;
  /** Equal in two views that give all slots to the same owners. */
  readonly owners: string;
  /** The nodes that it holds to have failed, or suspects. */
  readonly suspects: readonly NodeView[];
}

export interface Answer {
  /** When the questions were asked, on the monotonic clock. */
  readonly atMs: number;
  /** The id by which other members know it. */
  readonly id: string;
  /** INFO. A cluster node adds the fields of CLUSTER INFO. */
  readonly info: Fields;
  /** From CONFIG GET; empty if the member refuses it. */
  readonly settings: Fields;
  /** How fast its replication stream has grown since an earlier answer; null without one. */
  readonly streamBytesPerSecond: number | null;
  /** Only sentinels have these. */
  readonly masters: readonly SentinelView[];
  readonly cluster: ClusterView | null;
}

export interface Reading {
  readonly address: string;
  readonly kind: MemberKind;
  /** Null exactly if there is a problem. */
  readonly answer: Answer | null;
  readonly problem: Problem | null;
  /** The latest answer, also while there is a problem. */
  readonly lastAnswer: Answer | null;
}

export interface Readings {
  readonly mode: Mode;
  /** Wall-clock time. */
  readonly timeMs: number;
  /** The addresses that the user has given. */
  readonly seeds: readonly string[];
  /** The names of the masters of interest. Empty for a cluster. */
  readonly names: readonly string[];
  readonly byAddress: ReadonlyMap<string, Reading>;
}
