/** What a run shows from outside after each routine, as plain data. It holds facts only; comparison.ts judges them. */

/** The name under which the unrelated server at a reused address appears. */
export const STRANGER = 'stranger';

/** The event that removed the last copy of a write. */
export type Removal =
  | {
      /** The operator or a crash ended the process, or took the volume. */
      readonly cause: 'fault';
      readonly server: string;
      /** How long all links could have worked, if a running replica of this server still lacked the write; otherwise 0. */
      readonly unreplicatedMs: number;
    }
  | {
      /** A running server dropped the write for the data of its master. */
      readonly cause: 'resync';
      readonly server: string;
      readonly isStock: boolean;
      /** That master had had the write before a restart. Otherwise the write is the tail of a failover. */
      readonly wasLostByMaster: boolean;
      /** Undisturbed voters had the evidence and the time to prevent it. */
      readonly wasPreventable: boolean;
    }
  | {
      /** A server deleted a rescued file. */
      readonly cause: 'deletion';
      readonly server: string;
      readonly file: string;
      readonly wasLostByMaster: boolean;
      readonly hasNewerFile: boolean;
    };

export interface WriteFate {
  /** Both runs attempt the write of a key at the same time of the same routine. */
  readonly key: string;
  readonly acknowledgedBy: string;
  /** The time since that server's restart; Infinity in its first process. */
  readonly sinceRestartMs: number;
  /** The best place that has the write: the group's master, another running server, or a rescued file. */
  readonly place: 'master' | 'server' | 'file' | 'nowhere';
  /** The latest removal of any copy. */
  readonly removal: Removal | null;
}

export interface ServerState {
  readonly name: string;
  /** Why this server is neither the group's master nor its synchronized replica; null if it is. */
  readonly problem: string | null;
  /** The marks of the guards in its INFO and in SENTINEL REPLICAS, such as `history:stale`. */
  readonly refusals: readonly string[];
  /** The acknowledged writes that it has, and that the master has lost in a restart. */
  readonly writesLostByMaster: number;
  /** The acknowledged writes that it lacks, and that a server had when it stopped for good. */
  readonly missingWrites: number;
  /** It has loaded keys at its start, and shares no key with the master. */
  readonly looksUnrelated: boolean;
}

export interface GroupState {
  /** The running master that the sentinels name, or else any; null if no server of the group is one. */
  readonly master: string | null;
  /** Why clients cannot find or use that master; null if they can, or if there is none. */
  readonly problem: string | null;
  /** The servers of the group that the operator has left running. */
  readonly servers: readonly ServerState[];
}

/** A restarted master has replied to INCR with a value that one of its running and reachable replicas already had. */
export interface RepeatedValue {
  readonly value: number;
  readonly server: string;
  readonly replica: string;
  readonly sinceRestartMs: number;
  /** The master has guards, a trace of its group on disk, and no proof that it has all its writes. */
  readonly hadReasonToWait: boolean;
  /** Undisturbed voters could have promoted the replica within the window. */
  readonly wasReplaceable: boolean;
}

export interface RoutineOutcome extends GroupState {
  /** All writes that were acknowledged since the start of the run. */
  readonly writes: readonly WriteFate[];
  readonly repeatedValues: readonly RepeatedValue[];
}

/** One writable master, and synchronized replicas. */
export function isHealthy({ master, problem, servers }: GroupState): boolean {
  return master !== null && problem === null && servers.every((server) => server.problem === null);
}
