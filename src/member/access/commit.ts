/**
 * Waits until the group has a change. The change is pushed to the other members like any update.
 *
 * A shard has the change when all its members have stored and applied it. If one is missing, most must have, and then one of them must
 * prove that it is the master. A later master is promoted after that one's lease. It then asks most members, and so finds the change.
 */
import { SLOT_COUNT } from '../../base/resp/key-slot.js';
import { majorityOf } from '../../failover/vote-count.js';
import type { GroupView } from '../decisions/group-view.js';
import type { ShardView } from '../decisions/shard-view.js';
import type { ShardId } from '../model/layout.js';
import { serverName, type MemberName } from '../model/member-list.js';
import { CHANGE_TIMEOUT_MS, PEER_TIMEOUT_MS } from '../times.js';

/** Asks whether a member's server is the master at this moment. */
export type AskLeads = (
  member: MemberName,
  shard: ShardId | undefined,
  callback: (leads: boolean) => void,
) => void;

export class Commit {
  /** The digests of this member's ledger since the change. A member that reports one of them has the change. */
  private readonly digests = new Set<string>();
  /** The servers that have the change, by `serverName`. */
  private readonly holders = new Set<string>();
  /** The masters that were asked whether they lead, after most members of their shards had the change. */
  private readonly proofs = new Map<string, 'asked' | 'given'>();

  constructor(
    private readonly beganMs: number,
    private readonly askLeads: AskLeads,
  ) {}

  /** Returns the shards that lack the change, or null while it is too early to say. */
  reconcile(groupView: GroupView, digest: string, nowMs: number): ShardView[] | null {
    const { holders } = this;
    this.digests.add(digest);
    for (const { name, shard, appliedLedger } of groupView.servers)
      if (this.digests.has(appliedLedger ?? '')) holders.add(serverName(name, shard?.number));
    // A member that answers is left behind if its disk or its server is too slow. A silent one is not awaited at all.
    const isAwaited = groupView.servers.some(
      ({ name, shard }) => !holders.has(serverName(name, shard?.number)),
    );
    if (isAwaited && nowMs - this.beganMs < PEER_TIMEOUT_MS) return null;
    const confirmed = groupView.shards.filter((shard) => this.hasChange(shard));
    // A shard that is being added or removed may have no master. It has no data, and gets none while its members are unreachable.
    if (confirmed.reduce((sum, { slotCount }) => sum + slotCount, 0) === SLOT_COUNT) return [];
    const lacking = groupView.shards.filter((shard) => !confirmed.includes(shard));
    const isHopeless = ({ members, named }: ShardView): boolean =>
      groupView.hasAskedAll &&
      members.filter(
        (name) => holders.has(serverName(name, named?.number)) || groupView.reportOf(name) !== undefined,
      ).length < majorityOf(members.length);
    return lacking.every(isHopeless) || nowMs - this.beganMs >= CHANGE_TIMEOUT_MS ? lacking : null;
  }

  private hasChange({ members, master, named }: ShardView): boolean {
    const { proofs } = this;
    const holders = members
      .map((name) => serverName(name, named?.number))
      .filter((key) => this.holders.has(key));
    if (holders.length === members.length) return true;
    if (holders.length < majorityOf(members.length)) return false;
    if (holders.some((key) => proofs.get(key) === 'given')) return true;
    if (master === null) return false;
    const key = serverName(master.name, named?.number);
    if (holders.includes(key) && !proofs.has(key)) {
      proofs.set(key, 'asked');
      this.askLeads(master.name, named, (leads) => (leads ? proofs.set(key, 'given') : proofs.delete(key)));
    }
    return false;
  }
}
