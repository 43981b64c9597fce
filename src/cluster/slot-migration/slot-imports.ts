/**
 * The target's side of atomic slot migrations.
 *
 * This node acquires slots in a fixed order: its replicas receive all keys, then the record that it is taking the slots, and only then does
 * it claim them. So a replica that replaces it at any point claims the slots whenever this node might have done so.
 */
import type { Epoch } from '../../failover/epoch.js';
import { toNodeId } from '../../failover/node-ids.js';
import type { Client } from '../../engine/server/clients/client.js';
import type { Slot, SlotSet } from '../view/slots.js';
import { UnownedSlotKeys } from './unowned-slot-keys.js';
import { InboundImportConnection } from './inbound-import-connection.js';
import type { ImportMark } from './unowned-slot-marks.js';
import { grantLimitMs, acquisitionBlocker, type ImportState } from './import-state.js';
import type { MigrationEntry, MigrationDependencies } from './migration-types.js';
import { formatRanges } from '../view/slot-ranges.js';

interface SlotImport {
  readonly client: Client;
  readonly input: InboundImportConnection;
  readonly mark: ImportMark;
  readonly entry: MigrationEntry;
  /** The key table at the start of the import, to detect that FLUSHALL has replaced it. */
  readonly dataset: unknown;
  readonly errorsBefore: number;
  state: ImportState;
  preparedMs: number;
  /** The durable group has confirmed the record that this node takes the slots. */
  isConfirmed: boolean;
  /** The replicas should have the stream up to here before this node takes the slots. */
  offset: number;
  /** Set once this node has exceeded `maxmemory` during the import. */
  memoryError: string | null;
}

export class SlotImports {
  readonly foreignKeys: UnownedSlotKeys;
  private readonly imports = new Map<string, SlotImport>();

  /** @param addEntry gets the entry of each migration for CLUSTER GETSLOTMIGRATIONS */
  constructor(
    private readonly dependencies: MigrationDependencies,
    private readonly addEntry: (entry: MigrationEntry) => void,
    /** The epoch with which this node has granted slots that it still claims; null without such slots. */
    private readonly grantedEpoch: () => Epoch | null,
  ) {
    this.foreignKeys = new UnownedSlotKeys(dependencies);
    dependencies.server.clientCloseListeners.push((client) => {
      const closed = client.isImportingSlots ? this.importOf(client) : undefined;
      if (closed !== undefined) this.abort(closed, 'the connection to the source was lost');
    });
  }

  /** See `ClusterPort.reclaimMemory`. */
  reclaimMemory(): boolean {
    return this.forbidsEviction && (this.recordMemoryShortage() || this.mayBufferMovedKey);
  }

  isReceiving(slot: Slot): boolean {
    return [...this.imports.values()].some(({ state, mark }) => state !== 'success' && mark.slots.has(slot));
  }

  /** Why these slots cannot be imported; null: they can. Completes the deletion of former keys. */
  refusalToBegin(sourceId: string, slots: SlotSet): string | null {
    const { server, context, replication, slotIndex } = this.dependencies;
    const { connectedMembers, acknowledgements } = replication.group.status();
    const { view } = context;
    const source = view.find(toNodeId(sourceId));
    if (!view.myself.isMaster) return 'ERR This node is not a master';
    if (connectedMembers < acknowledgements)
      return 'ERR Too few replicas of this durable shard are connected';
    if (source === undefined) return `ERR Unknown node ${sourceId}`;
    for (const slot of slots) {
      if (view.ownerOf(slot) !== source) return `ERR Slot ${slot} does not belong to node ${sourceId}`;
      if (view.importingFrom.has(slot)) return `ERR Slot ${slot} is in state importing`;
      server.slotDeletion.complete(slot);
      if (slotIndex.countIn(slot) > 0) return `ERR This node has keys of slot ${slot}`;
    }
    this.foreignKeys.finishDropped();
    return null;
  }

  /** Begins an import that {@link refusalToBegin} allows. */
  begin(client: Client, name: string, sourceId: string, slots: SlotSet): void {
    const { server, context } = this.dependencies;
    const { view, log, nowMs } = context;
    const entry: MigrationEntry = {
      name,
      operation: 'IMPORT',
      ranges: formatRanges(slots),
      sourceId,
      targetId: view.myself.id,
      createdMs: nowMs,
      changedMs: nowMs,
      lastContactMs: nowMs,
      state: 'receiving-snapshot',
      message: '',
    };
    this.addEntry(entry);
    this.imports.set(name, {
      client,
      input: new InboundImportConnection(client),
      mark: this.foreignKeys.mark('begin', name, sourceId, slots),
      entry,
      dataset: server.keyspace.databases[0].table,
      errorsBefore: client.reply.errorCount,
      state: 'receiving-snapshot',
      isConfirmed: false,
      preparedMs: 0,
      offset: 0,
      memoryError: null,
    });
    log.notice(`Receiving slots ${entry.ranges} from ${sourceId}.`);
  }

  /** Handles the source's progress check. The reply proves that all earlier commands have been executed. */
  confirm(client: Client, number: number): void {
    const found = this.importOf(client);
    if (found === undefined) return;
    found.entry.lastContactMs = this.dependencies.context.nowMs;
    const error = this.errorOf(found);
    if (error === null) found.input.respond((reply) => reply.integer(number));
    else this.refuse(found, error);
  }

  /** The source has paused writes and sent everything. The reply is the greatest epoch that this node knows. */
  prepare(client: Client): void {
    const found = this.importOf(client);
    if (found === undefined) return;
    const { context } = this.dependencies;
    this.change(found, 'failover-requested');
    found.preparedMs = context.nowMs;
    const refusal = this.refusalFor(found);
    if (refusal === null) found.input.respond((reply) => reply.bulk(String(context.view.currentEpoch)));
    else this.refuse(found, refusal);
  }

  /** The source grants the slots. This node takes them when its replicas know that. */
  acceptGrant(client: Client, epoch: Epoch): void {
    const found = this.importOf(client);
    if (found === undefined) return;
    const { server, replication } = this.dependencies;
    const refusal = this.refusalFor(found);
    if (refusal !== null) {
      this.refuse(found, refusal);
      return;
    }
    this.change(found, 'failover-granted');
    found.mark.epoch = epoch;
    this.foreignKeys.record('taking', found.mark.name, String(epoch));
    server.propagation.endUnit(true);
    found.offset = replication.history.offset;
    replication.turnEnd.requestAcks();
    this.dependencies.commitWaiter.after(() => (found.isConfirmed = true));
  }

  /**
   * Claims granted slots once all connected replicas know of the grant. As with any write, slow replicas are not waited for unless a
   * durable group needs them. Called at the end of each turn.
   */
  check(): void {
    if (this.imports.size === 0) return;
    // Several masters can grant their slots at the same time.
    for (const each of [...this.imports.values()]) {
      if (each.memoryError !== null) this.refuse(each, each.memoryError);
      else if (each.state === 'failover-granted') this.checkGranted(each);
    }
  }

  /**
   * Whether imports must not cause evictions, which holds only under `vedette serve`. Other targets follow their `maxmemory-policy`, as in
   * Redis, so that a full cache can be resharded.
   */
  private get forbidsEviction(): boolean {
    return this.dependencies.server.ports.administration.policy.refusesEvictingImports;
  }

  /** A key sent by MIGRATE occupies an input buffer before RESTORE can refuse it. */
  private get mayBufferMovedKey(): boolean {
    const { server, context } = this.dependencies;
    return context.view.importingFrom.size > 0 && server.memory.fitsWithoutClients;
  }

  /**
   * Flags the running imports as out of memory, and returns whether there are any. They are aborted at the end of the turn, because one of
   * their commands may be about to run.
   */
  private recordMemoryShortage(): boolean {
    let isImporting = false;
    for (const each of this.imports.values()) {
      if (each.state === 'success') continue;
      each.memoryError ??= this.dependencies.server.memory.shortageForMove();
      isImporting = true;
    }
    return isImporting;
  }

  private checkGranted(slotImport: SlotImport): void {
    const refusal = this.refusalFor(slotImport);
    if (refusal !== null) {
      this.refuse(slotImport, refusal);
      return;
    }
    if (this.areReplicasNotified(slotImport) && !this.wouldTakeBack(slotImport)) this.claim(slotImport);
  }

  private areReplicasNotified({ offset, preparedMs, isConfirmed }: SlotImport): boolean {
    const { context, commitWaiter, replication } = this.dependencies;
    if (commitWaiter.isNeeded) return isConfirmed && commitWaiter.hasReached(offset);
    const isMissing = replication.replicas.list.some(
      ({ isOnline, isLegacy, ackOffset }) => isOnline && !isLegacy && ackOffset < offset,
    );
    return !isMissing || context.nowMs - preparedMs >= grantLimitMs(context.nodeTimeoutMs) / 2;
  }

  /**
   * Whether the import's epoch would take back slots that this node has just granted to another, because a node claims all its slots with
   * one epoch.
   */
  private wouldTakeBack({ mark }: SlotImport): boolean {
    const granted = this.grantedEpoch();
    return granted !== null && mark.epoch !== null && mark.epoch >= granted;
  }

  /** Called ten times a second. */
  tick(): void {
    this.check();
    this.foreignKeys.finishDropped();
    this.foreignKeys.forgetEmptied();
    for (const each of [...this.imports.values()]) {
      if (each.state !== 'success' && !this.isSourceOwner(each))
        this.refuse(each, 'the source is not the owner of all slots any more');
    }
  }

  /**
   * Responds to a source that lost its connection after granting the slots. Returns whether this node has them; if not, it will never take
   * them.
   */
  outcomeOf(name: string, slots: SlotSet): boolean {
    const { view } = this.dependencies.context;
    const found = this.imports.get(name);
    if (found !== undefined && found.state !== 'success')
      this.abort(found, 'the source has lost the connection');
    if (this.dependencies.committedSlots.hasAcquired(name)) return true;
    if (view.usesShardElections) return this.dependencies.claimConflicts.heldAmong(slots).size > 0;
    const { completedImports } = this.dependencies.ownership;
    // The source's successor may have outbid this node.
    return slots.difference(view.myself.slots).isSubsetOf(completedImports.claimedAmong(slots));
  }

  /** Ends all imports: this node has another role, or leaves the cluster. */
  abandon(reason: string): void {
    for (const each of [...this.imports.values()]) {
      // A successor may take granted slots, so the source gets no refusal and must query the outcome.
      if (each.mark.epoch === null) this.refuse(each, reason);
      else this.abort(each, reason);
    }
  }

  private claim(slotImport: SlotImport): void {
    const { server, context, messenger, scheduler, ownership, openSlots } = this.dependencies;
    const { view, store, log, nowMs } = context;
    const { mark, input, entry } = slotImport;
    const { myself } = view;
    if (mark.epoch !== null && mark.epoch > myself.configEpoch) {
      view.ledger.observe(mark.epoch);
      myself.configEpoch = mark.epoch;
    }
    for (const [source, share] of view.byOwner(mark.slots))
      if (source !== null) ownership.completedImports.add(share, source);
    view.setOwnerOfAll(mark.slots, myself);
    for (const slot of mark.slots) view.acquiredAtEpoch.set(slot, myself.configEpoch);
    this.dependencies.committedSlots.recordAcquired(mark.name, mark.owner);
    openSlots.record();
    this.change(slotImport, 'success');
    this.foreignKeys.marks.reveal(mark);
    store.saveBeforeSending();
    messenger.broadcastPong();
    scheduler.wake();
    log.notice(`Took slots ${entry.ranges} after ${nowMs - entry.createdMs} ms.`);
    store.whenSafeToSend(() => {
      this.imports.delete(mark.name);
      server.beginTurn();
      if (server.role === 'master') this.foreignKeys.unmark(mark);
      input.respond((reply) => reply.simple('OK'));
    });
  }

  private refuse(refused: SlotImport, reason: string): void {
    // A successor takes the slots unless the revocation is committed. This error makes the source ask for the outcome.
    const isOpen = this.dependencies.context.view.usesShardElections && refused.mark.epoch !== null;
    refused.input.respond((reply) => reply.error(`${isOpen ? 'UNCONFIRMED' : 'ERR'} ${reason}`));
    this.abort(refused, reason);
  }

  /** Ends an import without success, and deletes its keys. */
  private abort(aborted: SlotImport, reason: string): void {
    const { server, context } = this.dependencies;
    const { mark, entry, client, state } = aborted;
    if (state === 'success' || !this.imports.delete(mark.name)) return;
    entry.message = reason;
    this.change(aborted, 'failed');
    context.log.notice(`Slots ${entry.ranges} were not taken: ${reason}.`);
    // A large RESTORE may be half read. It must not create its key after the others have been deleted.
    client.isImportingSlots = client.isAsking = false;
    client.closeAfterReply = true;
    client.scheduleFlush();
    // After a change of role the new master decides.
    if (!context.view.myself.isMaster || server.role !== 'master') return;
    server.beginTurn();
    this.foreignKeys.drop(mark);
    server.scheduleTurnEnd();
  }

  private errorOf({ client, errorsBefore, dataset, memoryError }: SlotImport): string | null {
    const { reply } = client;
    const { memory } = this.dependencies.server;
    if (memoryError !== null || (this.forbidsEviction && !memory.isWithinLimit()))
      return memoryError ?? memory.shortageForMove();
    if (reply.errorCount !== errorsBefore) return `a command was refused: ${reply.lastError}`;
    const isSame = this.dependencies.server.keyspace.databases[0].table === dataset;
    return isSame ? null : 'the dataset was emptied or replaced';
  }

  private refusalFor(found: SlotImport): string | null {
    const { server, context } = this.dependencies;
    const { view, nowMs, nodeTimeoutMs } = context;
    return acquisitionBlocker({
      state: found.state,
      elapsedMs: nowMs - found.preparedMs,
      // With shard elections there is no time limit, because the source never takes its slots back without asking.
      limitMs: view.usesShardElections ? Infinity : grantLimitMs(nodeTimeoutMs),
      isMaster: view.myself.isMaster && server.role === 'master',
      isServing: view.isServing,
      isSourceOwner: this.isSourceOwner(found),
      error: this.errorOf(found),
    });
  }

  private isSourceOwner({ mark }: SlotImport): boolean {
    const { view } = this.dependencies.context;
    const source = view.find(toNodeId(mark.owner));
    if (source === undefined || source.health === 'failed') return false;
    return mark.slots.isSubsetOf(source.slots);
  }

  private importOf(client: Client): SlotImport | undefined {
    for (const each of this.imports.values()) if (each.client === client) return each;
    return undefined;
  }

  private change(changed: SlotImport, state: ImportState): void {
    changed.state = state;
    changed.entry.state = state;
    changed.entry.changedMs = this.dependencies.context.nowMs;
  }
}
