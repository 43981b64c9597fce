/**
 * Tracks the replicas that belong to no member. The master reports those that are connected. Each Sentinel port also remembers them while
 * they are down or follow a former master, until an operator detaches them.
 */
import { formatAddress, type HostAndPort } from '../../client/address.js';
import type { GroupView } from '../decisions/group-view.js';
import { addressOf, nameAt, type MemberName } from '../model/member-list.js';
import type { KnownReplica } from '../model/status-report.js';
import type { SentinelPortContext } from './context.js';
import { ExternalReplica } from './external-replica.js';

/** Limits the remembered replicas that are down, because a replica in a container may get a new address at each start. */
const MAX_ABSENT_REPLICAS = 32;

export class ExternalReplicas {
  private readonly replicas = new Map<string, ExternalReplica>();
  /** The present and former members, by the addresses of their servers. */
  private readonly members = new Map<string, MemberName>();
  private master: MemberName | null = null;

  constructor(
    private readonly context: SentinelPortContext,
    saved: readonly KnownReplica[],
  ) {
    for (const replica of saved) this.add(replica);
  }

  get all(): ExternalReplica[] {
    return [...this.replicas.values()];
  }

  /** The replicas in the form in which the member saves and reports them. */
  get known(): KnownReplica[] {
    return this.all.map(({ address, aliases }) => ({ aliases: [...aliases], ...address }));
  }

  memberFollowedBy({ source, aliases }: ExternalReplica): MemberName | undefined {
    if (source === null) return undefined;
    const address = formatAddress(source);
    // The current master is checked first, because a floating address can be the alias of several masters.
    if (this.master !== null && !this.members.has(address) && aliases.get(this.master) === address)
      return this.master;
    return this.members.get(address) ?? [...aliases].find(([, alias]) => alias === address)?.[0];
  }

  /** @param forgetAfterMs 0 for never */
  update(groupView: GroupView, master: MemberName, forgetAfterMs: number): void {
    // After a failover, adds the replicas that the peers know, because this member may have been down when a replica was last connected.
    if (master !== this.master)
      for (const known of groupView.others.flatMap(({ sentinel }) => sentinel?.externalReplicas ?? []))
        this.add(known);
    this.master = master;
    const connected = groupView.shards[0].viewOf(master)?.outsideReplicas ?? [];
    const names = [groupView.localMember.name, master, ...groupView.contacts.keys()];
    const isOfMember = (address: HostAndPort): boolean => names.includes(nameAt(address, 'server'));
    for (const address of connected) if (!isOfMember(address)) this.add({ aliases: [], ...address });
    if (this.replicas.size === 0) return;
    for (const name of names) this.members.set(formatAddress(addressOf(name, 'server')), name);
    const listed = new Set(connected.map(formatAddress));
    for (const replica of this.all) {
      replica.setListedBy(listed.has(replica.name) ? master : null);
      if (isOfMember(replica.address) || this.isDetached(replica)) this.remove(replica);
    }
    this.forgetAbsent(forgetAfterMs);
  }

  /** Returns the number of forgotten replicas. A replica that is connected to the master is discovered again. */
  forget(matches: (address: HostAndPort) => boolean): number {
    const forgotten = this.all.filter(({ address }) => matches(address));
    for (const replica of forgotten) this.remove(replica);
    this.context.onChange();
    return forgotten.length;
  }

  close(): void {
    for (const replica of this.all) replica.close();
  }

  /**
   * Whether the replica has become a master, or follows a server outside the group, as after a migration. Repointing it would destroy its
   * data.
   */
  private isDetached(replica: ExternalReplica): boolean {
    return replica.listedBy === null && replica.info !== null && this.memberFollowedBy(replica) === undefined;
  }

  private forgetAbsent(afterMs: number): void {
    const nowMs = this.context.machine.platform.clock.monotonicMs();
    const absent = this.all.filter(({ info, listedBy }) => info === null && listedBy === null);
    for (const [index, replica] of absent.sort((a, b) => b.heardAtMs - a.heardAtMs).entries())
      if (index >= MAX_ABSENT_REPLICAS || (afterMs > 0 && nowMs - replica.heardAtMs > afterMs))
        this.remove(replica);
  }

  private add(known: KnownReplica): void {
    const name = formatAddress(known);
    if (known.port > 0 && !this.replicas.has(name))
      this.replicas.set(name, new ExternalReplica(this.context, known));
  }

  private remove(replica: ExternalReplica): void {
    replica.close();
    this.replicas.delete(replica.name);
  }
}
