/**
 * Waits until the group has a change. The change is pushed to the other members like any update.
 *
 * A shard has the change when all its members have stored and applied it. If one is missing, most must have, and then one of them must
 * prove that it is the master. A later master is promoted after that one's lease. It then asks most members, and so finds the change.
 */
import { SLOT_COUNT } from '../../base/resp/key-slot.js';
import type { GroupView } from '../decisions/group-view.js';
import type { ShardView } from '../decisions/leadership.js';
import { majorityOf, type MemberName } from '../model/member-list.js';
import { CHANGE_TIMEOUT_MS, PEER_TIMEOUT_MS } from '../times.js';
import type { Quorum } from './quorums.js';

export class Commit {
  /** The digests of this member's ledger since the change. A member that reports one of them has the change. */
  private readonly digests = new Set<string>();
  private readonly holders = new Set<MemberName>();
  /** The masters that were asked whether they lead, after most members of their shards had the change. */
  private readonly proofs = new Map<MemberName, 'asked' | 'given'>();

  constructor(
    private readonly beganMs: number,
    private readonly askLeads: (name: MemberName, callback: (leads: boolean) => void) => void,
  ) {}

  /** Returns the shards that lack the change, or null while it is too early to say. */
  reconcile(groupView: GroupView, digest: string, nowMs: number): Quorum[] | null {
    this.digests.add(digest);
    for (const { name, access } of groupView.all)
      if (this.digests.has(access?.appliedLedger ?? '')) this.holders.add(name);
    // A member that answers is left behind if its disk or its server is too slow. A silent one is not awaited at all.
    const isAwaited = groupView.all.some(({ name }) => !this.holders.has(name));
    if (isAwaited && nowMs - this.beganMs < PEER_TIMEOUT_MS) return null;
    const confirmed = groupView.shards.filter((shard) => this.hasChange(shard));
    const ownedSlots = confirmed.reduce((sum, { master }) => sum + (master?.server?.node?.slots ?? 0), 0);
    // A shard that is being added or removed may have no master. It has no data, and gets none while its members are unreachable.
    if (ownedSlots === SLOT_COUNT) return [];
    const lacking = groupView.shards
      .filter((shard) => !confirmed.includes(shard))
      .map(({ members }) => members);
    const isHopeless = (quorum: Quorum): boolean =>
      groupView.hasAskedAll &&
      quorum.filter((name) => this.holders.has(name) || groupView.reportOf(name) !== undefined).length <
        majorityOf(quorum.length);
    return lacking.every(isHopeless) || nowMs - this.beganMs >= CHANGE_TIMEOUT_MS ? lacking : null;
  }

  private hasChange(shard: ShardView): boolean {
    const quorum = shard.members;
    const holders = quorum.filter((name) => this.holders.has(name));
    if (holders.length === quorum.length) return true;
    if (holders.length < majorityOf(quorum.length)) return false;
    const { proofs } = this;
    if (holders.some((name) => proofs.get(name) === 'given')) return true;
    const master = holders.find((name) => name === shard.master?.name);
    if (master !== undefined && !proofs.has(master)) {
      proofs.set(master, 'asked');
      this.askLeads(master, (leads) => (leads ? proofs.set(master, 'given') : proofs.delete(master)));
    }
    return false;
  }
}
