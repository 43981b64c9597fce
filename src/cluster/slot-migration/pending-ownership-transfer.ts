/**
 * The slots that the master of this shard has granted to another one, while it does not know whether the target has taken them.
 * The records are `granted name target ranges` and `settled name`.
 *
 * A replica that replaces the master, and the master after a restart, *inherit* the grant. They claim the slots with their other
 * ones, but serve them only after the target has said that it does not have them.
 */
import { toNodeId } from '../../failover/node-ids.js';
import type { RecordedState } from '../slots/slot-move-records.js';
import type { KnownNode } from '../view/node.js';
import { parseRanges } from '../view/slot-ranges.js';
import { SlotSet } from '../view/slots.js';
import type { MigrationDependencies } from './migration-types.js';
import { OwnershipTransferResolver, type OutcomeListener } from './ownership-transfer-resolver.js';

export interface Grant {
  readonly name: string;
  readonly targetId: string;
  readonly ranges: string;
}

export class PendingOwnershipTransfer implements RecordedState, OutcomeListener {
  private grant: Grant | null = null;
  /** The slots and the resolver of an inherited grant; otherwise null. */
  private inherited: { readonly slots: SlotSet; readonly search: OwnershipTransferResolver } | null = null;

  /** @param onLeft the target has taken the slots of an inherited grant */
  constructor(
    private readonly dependencies: MigrationDependencies,
    private readonly onLeft: (grant: Grant, slots: SlotSet) => void,
  ) {
    dependencies.records.add(this);
  }

  get slots(): SlotSet {
    return parseRanges(this.grant?.ranges ?? '') ?? new SlotSet();
  }

  get isInherited(): boolean {
    return this.inherited !== null;
  }

  apply(record: string): void {
    const [kind, name = '', targetId = '', ...ranges] = record.split(' ');
    if (kind === 'granted') this.grant = { name, targetId, ranges: ranges.join(' ') };
    else if (kind === 'settled' && name === this.grant?.name) this.grant = null;
  }

  get records(): readonly string[] {
    const { grant } = this;
    return grant === null ? [] : [`granted ${grant.name} ${grant.targetId} ${grant.ranges}`];
  }

  clear(): void {
    this.stopSearch();
    this.grant = null;
  }

  /** Records the grant before this master sends it. */
  begin({ name, targetId, ranges }: Grant): void {
    this.grant = { name, targetId, ranges };
    for (const record of this.records) this.dependencies.records.write(record);
    this.dependencies.records.send();
  }

  /** Records the end of the grant, once this master knows who owns the slots. */
  settle(): void {
    const { grant, dependencies } = this;
    if (grant === null) return;
    this.clear();
    dependencies.records.write(`settled ${grant.name}`);
    dependencies.records.send();
  }

  /** Resumes an open grant when this node becomes a master with the dataset of another process. */
  inherit(): void {
    const { grant, dependencies } = this;
    const { view, log } = dependencies.context;
    if (grant === null) return;
    const slots = this.slots.intersection(view.myself.slots);
    const target = view.find(toNodeId(grant.targetId));
    if ((target === undefined && !view.usesShardElections) || slots.size === 0) return this.settle();
    log.warning(`Slots ${grant.ranges} were granted to ${grant.targetId}. Asking whether it has them.`);
    view.slotsInDoubt = slots;
    this.inherited = { slots, search: new OwnershipTransferResolver(dependencies, grant, target, this) };
    this.inherited.search.skipTimeLimit();
  }

  /** Called ten times a second. */
  tick(): void {
    const { inherited } = this;
    if (inherited === null) return;
    if (inherited.slots.intersection(this.dependencies.context.view.myself.slots).size === 0) this.settle();
    else inherited.search.tick();
  }

  /** Called when this node is no longer a master. The grant stays in the dataset until the new master settles it. */
  stopSearch(): void {
    if (this.inherited === null) return;
    this.inherited.search.close();
    this.inherited = null;
    this.dependencies.context.view.slotsInDoubt = null;
  }

  onTaken(owner: KnownNode): void {
    const { inherited, grant } = this;
    if (inherited === null || grant === null) return;
    this.dependencies.ownership.concede(inherited.slots, owner);
    this.onLeft(grant, inherited.slots);
    this.dependencies.scheduler.wake();
    this.settle();
  }

  onNotTaken(reason: string): void {
    this.dependencies.context.log.notice(`The granted slots stay with this node: ${reason}.`);
    this.settle();
  }
}
