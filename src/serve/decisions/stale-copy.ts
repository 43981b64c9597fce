/**
 * Whether a replica beside a witness may take over, before durable mode is on. Pure.
 *
 * Its master may write alone, and the sentinels would promote the replica all the same. So the copy is stale as soon as its
 * member has not seen for a while that it misses nothing, whatever the reason. A stale copy runs only while its master does,
 * and then with priority 0, because the sentinels may notice the master's end before the member does.
 */
import { votingWitness, type MemberList, type MemberName } from '../model/member-list.js';
import type { Group } from '../model/report.js';
import { PEER_TIMEOUT_MS } from '../times.js';
import { APART_MS, type Outlook } from './outlook.js';
import { leaderOf } from './server-start.js';

/** After a pause of the member or its server, a dead master seems to be there. That has ended after this time. */
const RENEWAL_MS = 2 * PEER_TIMEOUT_MS;

export function isPlainBesideWitness(list: MemberList, group: Group | null): boolean {
  return group?.size.acknowledgements === 0 && votingWitness(list) !== null;
}

export class StaleCopy {
  /** The last known role, because a server that hangs or loads tells none. */
  #isReplica = false;
  /** When the copy was last known to miss nothing. */
  #currentAtMs = -Infinity;
  /** When the member last saw its server answer the sentinel. Infinity for a stale copy, which may load for long. */
  #answeredAtMs = Infinity;
  #blindUntilMs = -Infinity;

  isStale(nowMs: number): boolean {
    return nowMs - this.#currentAtMs > APART_MS;
  }

  /** Whether the server must not start, because the master in the reports may be dead. */
  holdsBack(outlook: Outlook, nowMs: number): boolean {
    if (!isPlainBesideWitness(outlook.list, outlook.group)) return false;
    return nowMs < this.#blindUntilMs || (leaderOf(outlook) !== null && !reachesLeader(outlook));
  }

  /** server-start.ts starts a replica without a master only if no better copy is left. */
  noteStart(outlook: Outlook, master: MemberName | null, nowMs: number): void {
    this.#isReplica = master !== null;
    this.#answeredAtMs = Infinity;
    this.#currentAtMs = leaderOf(outlook) === null ? nowMs : -Infinity;
  }

  /** Must be called at each look, because a gap between two calls counts as a pause. */
  mustEnd(outlook: Outlook, nowMs: number): boolean {
    const { own, list, group } = outlook;
    const hasPaused = nowMs - this.#answeredAtMs > PEER_TIMEOUT_MS;
    const answers = own.server !== null && own.sentinel?.servers.includes(own.name) !== false;
    if (answers) this.#answeredAtMs = this.isStale(nowMs) ? Infinity : nowMs;
    else if (hasPaused) this.#answeredAtMs = Infinity;
    if (own.server !== null) this.#isReplica = own.server.master !== null;
    if (!this.#isReplica || !isPlainBesideWitness(list, group)) {
      this.#currentAtMs = nowMs;
      return false;
    }
    if (hasPaused) this.#blindUntilMs = nowMs + RENEWAL_MS;
    if (nowMs < this.#blindUntilMs) return true;

    const mayReachMaster = own.sentinel?.servers.includes(own.sentinel.master) !== false;
    const isStale = this.isStale(nowMs);
    const mayMasterWrite = mayReachMaster || outlook.isApartFromMaster || !outlook.hasMajority;
    if (own.server?.counts === true || (!isStale && !mayMasterWrite)) {
      this.#currentAtMs = nowMs;
      return false;
    }
    return !reachesLeader(outlook) && (isStale || !outlook.hasMajority);
  }
}

/** The report of a machine without power may outlast the sentinel's timeout. */
function reachesLeader(outlook: Outlook): boolean {
  const leader = leaderOf(outlook);
  return leader !== null && outlook.own.sentinel?.servers.includes(leader.name) === true;
}
