/** The entries of a slow log, and the load that members report. */
import type { ProxyLatencyCounts } from '../../../proxy/latencies.js';

/** The texts are bytes. */
export interface SlowEntry {
  readonly id: number;
  readonly server: string;
  readonly atSeconds: number;
  readonly microseconds: number;
  readonly words: readonly string[];
  readonly clientAddress: string;
  readonly clientName: string;
}

/** The part of the load that the members of `vedette serve` know. */
export interface MembersLoad {
  readonly waits: readonly ProxyLatencyCounts[];
  /** The group's slow log; null if no member has reported it. */
  readonly slowLog: readonly SlowEntry[] | null;
  readonly notes: readonly string[];
}
