/** Points external replicas at the present master, `parallel-syncs` at a time. One member does it for the whole group. */
import type { GroupView } from '../decisions/group-view.js';
import { addressOf, type MemberName } from '../model/member-list.js';
import { checkLeadership } from '../components/leadership-check.js';
import { RETRY_MS } from '../timeouts.js';
import { connectAs, type SentinelPortContext } from './context.js';
import type { ExternalReplica } from './external-replica.js';
import type { ExternalReplicas } from './external-replicas.js';
import type { SentinelModel } from './sentinel-model.js';

export class ReplicaRepointer {
  /** The target master of each replica whose SLAVEOF has not taken full effect yet. */
  private readonly pendingRepoints = new WeakMap<ExternalReplica, MemberName>();
  private isProving = false;
  private isClosed = false;

  constructor(
    private readonly context: SentinelPortContext,
    private readonly replicas: ExternalReplicas,
    private readonly group: SentinelModel,
  ) {}

  /**
   * Repoints replicas after a leadership check of the master. Without that check the member of a replaced master could take replicas away
   * from its successor.
   */
  update(): void {
    const { context, group } = this;
    const { name: master, address } = group.master;
    for (const replica of this.replicas.all)
      if (this.hasRepointFinished(replica, master)) this.pendingRepoints.delete(replica);
    if (this.isProving || this.next(master).length === 0) return;
    if (responsibleMember(group.groupView, master) !== context.settings.self) return;
    this.isProving = true;
    const connection = connectAs(context, 'member', address);
    checkLeadership(connection, (leads) => {
      connection.close();
      this.isProving = false;
      if (!leads || this.isClosed || group.master.name !== master) return;
      for (const replica of this.next(master)) this.repoint(replica, master);
      context.onChange();
    });
  }

  close(): void {
    this.isClosed = true;
  }

  private next(master: MemberName): ExternalReplica[] {
    const { replicas, pendingRepoints, group } = this;
    const { all } = replicas;
    const freeSlots =
      Math.max(1, group.settings.parallelSyncs) - all.filter((each) => pendingRepoints.has(each)).length;
    return (
      all
        .filter((each) => !pendingRepoints.has(each) && each.listedBy !== master)
        .filter((each) => (replicas.memberFollowedBy(each) ?? master) !== master)
        // The replica that was tried longest ago goes first, so that one that refuses SLAVEOF does not starve the others.
        .sort((a, b) => a.repointedAtMs - b.repointedAtMs || 0)
        .slice(0, Math.max(0, freeSlots))
    );
  }

  private hasRepointFinished(replica: ExternalReplica, master: MemberName): boolean {
    const { info, repointedAtMs } = replica;
    if (this.pendingRepoints.get(replica) !== master || info === null) return true;
    const ageMs = this.group.ageOf(repointedAtMs);
    if (this.replicas.memberFollowedBy(replica) !== master) return ageMs > RETRY_MS;
    return (
      info.masterLinkUp === true || (!info.isSynchronizing && ageMs > this.group.settings.failoverTimeoutMs)
    );
  }

  private repoint(replica: ExternalReplica, master: MemberName): void {
    this.context.log.verbose(`Pointing the external replica ${replica.name} at ${master}.`);
    this.pendingRepoints.set(replica, master);
    replica.follow(addressOf(master, 'server'));
    this.group.onRepointed(replica);
  }
}

/** The master's member, unless it is absent or has no port for Sentinel clients. */
function responsibleMember({ all }: GroupView, master: MemberName): MemberName | undefined {
  const eligible = all.filter(({ sentinel }) => sentinel !== null).map(({ name }) => name);
  return eligible.includes(master) ? master : eligible.sort().at(0);
}
