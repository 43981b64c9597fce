/**
 * Waits until the group has a change. The change spreads as all news does: the others hear that the ledger differs, and fetch it.
 *
 * A shard has the change when all its members have stored and applied it. If one is missing, most must have, and then one of them must
 * prove that it is the master. Each later master asks most members after its promotion, and so finds the change.
 */
import type { Outlook } from '../decisions/outlook.js';
import { majorityOf, type MemberName } from '../model/member-list.js';
import { hasTried, quorumsOf, type Quorum } from './quorums.js';

/** The longest `durable-lease`. A former master may answer reads for this time after its successor has asked the members. */
const LEASE_MS = 250;
/** The time for members that answer, but whose server does not. */
const STRAGGLER_MS = 2000;
/** Clients often give up after five seconds. */
const LIMIT_MS = 4500;

interface Progress {
  majoritySinceMs: number;
  isAsking: boolean;
  isProved: boolean;
}

export class Commit {
  /** The digests of this member's ledger since the change. A member that reports one of them has the change. */
  private readonly digests = new Set<string>();
  private readonly holders = new Set<MemberName>();
  private readonly progress = new Map<string, Progress>();

  constructor(
    private readonly beganMs: number,
    private readonly round: number,
    private readonly askLeads: (name: MemberName, callback: (leads: boolean) => void) => void,
  ) {}

  /** Returns the shards that lack the change, or null while it is too early to say. */
  look(outlook: Outlook, digest: string, nowMs: number): Quorum[] | null {
    this.digests.add(digest);
    for (const { name, access } of outlook.all)
      if (this.digests.has(access?.appliedLedger ?? '')) this.holders.add(name);
    const lacking = quorumsOf(outlook).filter((quorum) => !this.hasChange(outlook, quorum, nowMs));
    const isAwaited = outlook.all.some(({ name, access }) => access !== undefined && !this.holders.has(name));
    if (isAwaited && nowMs - this.beganMs < STRAGGLER_MS) return null;
    const isHopeless = (quorum: Quorum): boolean =>
      hasTried(outlook, quorum, this.round) &&
      quorum.filter((name) => this.holders.has(name) || outlook.reportOf(name) !== undefined).length <
        majorityOf(quorum.length);
    return lacking.every(isHopeless) || nowMs - this.beganMs >= LIMIT_MS ? lacking : null;
  }

  private hasChange(outlook: Outlook, quorum: Quorum, nowMs: number): boolean {
    const holders = quorum.filter((name) => this.holders.has(name));
    if (holders.length === quorum.length) return true;
    if (holders.length < majorityOf(quorum.length)) return false;
    const progress = this.progress.get(quorum.join()) ?? {
      majoritySinceMs: nowMs,
      isAsking: false,
      isProved: false,
    };
    this.progress.set(quorum.join(), progress);
    const master = holders.find((name) => outlook.reportOf(name)?.server?.isLeading === true);
    if (
      master !== undefined &&
      !progress.isProved &&
      !progress.isAsking &&
      nowMs - progress.majoritySinceMs >= LEASE_MS
    ) {
      progress.isAsking = true;
      this.askLeads(master, (leads) => {
        progress.isAsking = false;
        progress.isProved = leads;
      });
    }
    return progress.isProved;
  }
}
