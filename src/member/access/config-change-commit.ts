/**
 * Waits until the group has stored a change of users or settings. The change reaches the other members like any other update.
 *
 * A shard has the change when all its members have stored and applied it. If a member is missing, a majority suffices, provided that one of
 * them then proves that it is the master. Any later master is promoted after that master's lease has expired, and then queries a majority,
 * so it finds the change.
 */
import { SLOT_COUNT } from '../../base/resp/key-slot.js';
import { majorityOf } from '../../failover/voting/vote-count.js';
import type { GroupView } from '../decisions/group-view.js';
import type { ShardView } from '../decisions/shard-view.js';
import type { ShardId } from '../model/shard-layout.js';
import { serverName, type MemberName } from '../model/member-list.js';
import { CHANGE_TIMEOUT_MS, PEER_TIMEOUT_MS } from '../timeouts.js';

export type LeadershipCheck = (
  member: MemberName,
  shard: ShardId | undefined,
  callback: (leads: boolean) => void,
) => void;

export class ConfigChangeCommit {
  /** The digests of this member's ledger since the change. A member that reports one of them has the change. */
  private readonly digests = new Set<string>();
  /** The servers that have the change, by `serverName`. */
  private readonly holders = new Set<string>();
  /** The leadership checks of masters, each started after a majority of the master's shard had the change. */
  private readonly leadershipChecks = new Map<string, 'asked' | 'given'>();

  constructor(
    private readonly startedAtMs: number,
    private readonly checkLeadership: LeadershipCheck,
  ) {}

  /** Returns the shards that lack the change, or null while it is too early to say. */
  reconcile(groupView: GroupView, digest: string, nowMs: number): ShardView[] | null {
    const { holders } = this;
    this.digests.add(digest);
    for (const { name, shard, appliedLedger } of groupView.servers)
      if (this.digests.has(appliedLedger ?? '')) holders.add(serverName(name, shard?.number));
    // A reachable member is awaited up to a timeout, in case its disk or its server is slow. An unreachable member is not awaited at all.
    const isAwaited = groupView.servers.some(
      ({ name, shard }) => !holders.has(serverName(name, shard?.number)),
    );
    if (isAwaited && nowMs - this.startedAtMs < PEER_TIMEOUT_MS) return null;
    const confirmed = groupView.shards.filter((shard) => this.hasChange(shard));
    // A shard that is being added or removed may have no master. It has no data, and gets none while its members are unreachable.
    if (confirmed.reduce((sum, { slotCount }) => sum + slotCount, 0) === SLOT_COUNT) return [];
    const unconfirmed = groupView.shards.filter((shard) => !confirmed.includes(shard));
    const lacksMajority = ({ members, layoutEntry }: ShardView): boolean =>
      groupView.hasProbedAll &&
      members.filter(
        (name) =>
          holders.has(serverName(name, layoutEntry?.number)) || groupView.reportOf(name) !== undefined,
      ).length < majorityOf(members.length);
    return unconfirmed.every(lacksMajority) || nowMs - this.startedAtMs >= CHANGE_TIMEOUT_MS
      ? unconfirmed
      : null;
  }

  private hasChange({ members, master, layoutEntry }: ShardView): boolean {
    const { leadershipChecks } = this;
    const holders = members
      .map((name) => serverName(name, layoutEntry?.number))
      .filter((key) => this.holders.has(key));
    if (holders.length === members.length) return true;
    if (holders.length < majorityOf(members.length)) return false;
    if (holders.some((key) => leadershipChecks.get(key) === 'given')) return true;
    if (master === null) return false;
    const key = serverName(master.name, layoutEntry?.number);
    if (holders.includes(key) && !leadershipChecks.has(key)) {
      leadershipChecks.set(key, 'asked');
      this.checkLeadership(master.name, layoutEntry, (leads) =>
        leads ? leadershipChecks.set(key, 'given') : leadershipChecks.delete(key),
      );
    }
    return false;
  }
}
