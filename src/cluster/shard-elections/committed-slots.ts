/**
 * Keeps the slots and the epoch of a master equal to the record in its dataset (ownership-records.ts). A master records each change before
 * the writes that follow from it, and a successor begins with the record. Does nothing in a shard that follows the rules of Redis.
 */
import { LAST_EPOCH, laterEpoch, NO_EPOCH, toEpoch, type Epoch } from '../../failover/epoch.js';
import { toNodeId } from '../../failover/node-ids.js';
import type { SlotMoveRecords } from '../slots/slot-move-records.js';
import type { NodeContext } from '../node-context.js';
import { maxEpoch } from '../rules/slot-claims.js';
import type { KnownNode } from '../view/node.js';
import type { SlotSet } from '../view/slots.js';
import { ownedRecord, OwnershipRecords, tookRecord, UNOWNED } from './ownership-records.js';

export class CommittedSlots {
  private readonly recorded = new OwnershipRecords((usesShardElections) =>
    this.setElectionMode(usesShardElections),
  );
  /** Until the start the view has the slots of nodes.conf, which must not overwrite the ownership record. */
  private hasStarted = false;

  constructor(
    private readonly context: NodeContext,
    private readonly records: SlotMoveRecords,
  ) {
    records.add(this.recorded);
    context.view.usesShardElections &&= context.values['cluster-shard-elections'];
  }

  /** The shard's slots according to this node's dataset; null without an ownership record. */
  get slots(): SlotSet | null {
    return this.recorded.owned?.slots ?? null;
  }

  /** Called once the dataset is loaded. A master restores its slots from the ownership record. */
  start(): void {
    const { myself, usesShardElections } = this.context.view;
    this.records.applyLoadedRecords();
    this.hasStarted = true;
    // A process that does not maintain the record may have used these files since it was written.
    if (!usesShardElections) this.recorded.owned = null;
    if (myself.isMaster) this.restore(myself);
  }

  /** Gives the master of this shard exactly the recorded slots, whatever the bus or nodes.conf have said. */
  restore(master: KnownNode): void {
    const { view, store } = this.context;
    const { owned } = this.recorded;
    if (owned === null) return;
    view.setOwnerOfAll(master.slots.difference(owned.slots), null);
    view.setOwnerOfAll(owned.slots, master);
    for (const slot of view.migratingTo.keys()) if (!owned.slots.has(slot)) view.migratingTo.delete(slot);
    for (const slot of view.importingFrom.keys()) if (owned.slots.has(slot)) view.importingFrom.delete(slot);
    view.myself.configEpoch = laterEpoch(view.myself.configEpoch, owned.epoch);
    view.ledger.observe(owned.reservedEpoch);
    store.save();
  }

  /** On the leader: records whether the shard uses shard elections or Redis's rules. */
  recordElectionMode(usesShardElections: boolean): void {
    this.setElectionMode(usesShardElections);
    if (usesShardElections) this.writeOwned();
    else this.write(UNOWNED);
  }

  /** Records a change of this master's slots. */
  record(): void {
    if (
      this.isRecording &&
      this.recorded.owned?.slots.equals(this.context.view.myself.slots.bitmap) === false
    )
      this.writeOwned();
  }

  /** Once the reservation is committed, every successor uses a higher epoch. */
  reserve(epoch: Epoch): void {
    if (this.isRecording && epoch > (this.recorded.owned?.reservedEpoch ?? NO_EPOCH)) this.writeOwned(epoch);
  }

  /** Reserves an epoch above all known ones, and returns it. */
  reserveNext(skippedCount = 0): Epoch {
    const wanted = maxEpoch(this.context.view) + BigInt(1 + skippedCount);
    const epoch = wanted > LAST_EPOCH ? LAST_EPOCH : toEpoch(wanted);
    this.reserve(epoch);
    return epoch;
  }

  /**
   * Records that this master has acquired slots in an atomic migration, because the source may query the outcome after the slots have moved
   * on.
   */
  recordAcquired(name: string, sourceId: string): void {
    if (!this.isRecording) return;
    this.record();
    this.write(tookRecord(this.context.view.find(toNodeId(sourceId))?.shardId ?? sourceId, name));
  }

  hasAcquired(name: string): boolean {
    return this.recorded.hasAcquired(name);
  }

  setElectionMode(isWanted: boolean): void {
    const { view, store, log, values } = this.context;
    const usesShardElections = isWanted && values['cluster-shard-elections'] && this.context.isDurable;
    if (view.usesShardElections === usesShardElections) return;
    view.usesShardElections = usesShardElections;
    store.saveBeforeSending();
    log.notice(
      usesShardElections
        ? 'This shard now elects its master by itself.'
        : 'A failover of this shard now needs the votes of a majority of the masters.',
    );
  }

  private get isRecording(): boolean {
    const { usesShardElections, myself } = this.context.view;
    return usesShardElections && myself.isMaster && this.hasStarted;
  }

  private writeOwned(reserved = NO_EPOCH): void {
    const { configEpoch: epoch, slots } = this.context.view.myself;
    const reservedEpoch = [epoch, reserved, this.recorded.owned?.reservedEpoch ?? NO_EPOCH].reduce(
      laterEpoch,
    );
    this.write(ownedRecord({ epoch, reservedEpoch, slots }));
  }

  private write(record: string): void {
    this.recorded.apply(record, false);
    this.records.write(record);
    this.records.send();
  }
}
