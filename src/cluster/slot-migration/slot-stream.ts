/**
 * Streams the data of slots to their new owner as commands: first every key, then every later change.
 *
 * A slot passes through three phases. While it waits, its changes are ignored, because its keys will be sent with their later values. Once
 * all its keys are sent, its changes are forwarded in order. In between, a change is forwarded only if the target is known to have all keys
 * that it touches (unsent-keys.ts); otherwise the keys of its execution unit are sent later instead. So the stream needs no point-in-time
 * snapshot and no memory for old values, and can run alongside snapshots.
 *
 * Large values come last in their slot. A few at a time are frozen and sent in pieces (large-key-sender.ts), while the slot's changes wait. The
 * target hides the keys until it owns the slots, so the order between slots does not matter.
 *
 * The scan does not list a slot's keys, and waits while a slow script is suspended. snapshot-pacer.ts limits its lead over the target.
 */
import type { Database } from '../../data/keyspace/database.js';
import type { SlotIndex } from '../../data/keyspace/slot-index.js';
import type { KeyTable } from '../../data/keyspace/store/key-table.js';
import { DumpEncoder, type DumpOptions } from '../../engine/persistence/rdb/dump-payload.js';
import { TypeCode } from '../../data/keyspace/value.js';
import { needsSteps } from '../../data/value-types/index.js';
import { SLOT_COUNT, slotOfRange } from '../../base/resp/key-slot.js';
import { Request } from '../../base/resp/request.js';
import { MAX_STRING_BYTES } from '../../base/resp/string-limits.js';
import { NO_DATABASE, type PropagationSink } from '../../engine/server/dispatch/propagation.js';
import type { Server } from '../../engine/server/server.js';
import type { SlotSet } from '../view/slots.js';
import { CommandBatch } from './command-batch.js';
import { LargeKeySender } from './large-key-sender.js';
import { UnsentKeys } from './unsent-keys.js';

const ELSEWHERE = 0;
const WAITING = 1;
const CURRENT = 2;
const SENT = 3;

export class SlotStream implements PropagationSink {
  readonly destination = 'replicas';
  /** Keys of the snapshot, and slots, that were sent. */
  keysSent = 0;
  slotsSent = 0;
  /** The dataset was emptied or replaced, so that this stream is useless. */
  isBroken = false;
  /** The longest argument that the target accepts. */
  maxArgumentBytes = MAX_STRING_BYTES;

  private readonly phases = new Uint8Array(SLOT_COUNT);
  private readonly waiting: Iterator<number>;
  private readonly database: Database;
  private readonly table: KeyTable;
  private readonly batch: CommandBatch;
  private readonly dumps: DumpEncoder;
  private readonly dumpOptions: DumpOptions;
  private readonly request = new Request();

  /** The keys of the current slot that the target still needs; null between two slots. */
  private current: UnsentKeys | null = null;
  private large: LargeKeySender[] | null = null;
  /** Changes of the current slot that wait for its large values. */
  private held: Buffer[] = [];
  /** Changes of other slots that wait for the end of a large value's command. */
  private interrupted: Buffer[] = [];
  /** Pieces of large values that were serialized, but not sent. They count as work of a slice. */
  private serializedBytes = 0;
  /** Whether an execution unit is open, and its commands and keys in the current slot. */
  private isUnitOpen = false;
  private unitCommands: Buffer[] = [];
  private unitKeys: string[] = [];

  /**
   * @param onBytes gets encoded commands. They never change unless it returns true.
   * @param onChange called when a change was collected, which {@link flush} sends
   */
  constructor(
    private readonly server: Server,
    private readonly slotIndex: SlotIndex,
    slots: SlotSet,
    onBytes: (bytes: Buffer) => boolean,
    private readonly onChange: () => void,
  ) {
    [this.database] = server.keyspace.databases;
    this.table = this.database.table;
    this.batch = new CommandBatch(onBytes);
    // Both sides are usually in the same network, where compression costs more time than it saves.
    this.dumpOptions = { compression: false };
    this.dumps = new DumpEncoder(this.dumpOptions);
    this.waiting = [...slots].values();
    for (const slot of slots) this.phases[slot] = WAITING;
    server.propagation.addSink(this);
  }

  get totalBytes(): number {
    return this.batch.totalBytes;
  }

  close(): void {
    this.server.propagation.removeSink(this);
    for (const each of this.large ?? []) each.release();
  }

  /** False while a command is incomplete, so that no other one may be sent. */
  get isAtCommandBoundary(): boolean {
    return this.large?.at(-1)?.isInsideCommand !== true;
  }

  /** Sends the next keys. Returns false when all keys have been sent. */
  slice(): boolean {
    this.checkDataset();
    const { batch } = this;
    const endBytes = batch.totalBytes + this.serializedBytes + this.server.knobs.migrationSliceBytes;
    let hasMore = true;
    for (let steps = 0; hasMore && steps < this.server.knobs.migrationSliceKeys; steps++) {
      hasMore = this.step();
      if (batch.totalBytes + this.serializedBytes >= endBytes) break;
    }
    this.batch.flush();
    return hasMore;
  }

  flush(): void {
    this.checkDataset();
    this.batch.flush();
  }

  append(databaseIndex: number, bytes: Buffer, start: number, end: number): void {
    const { request } = this;
    if (!request.locate(bytes, start, end)) throw new Error('slot stream: a propagated command is invalid');
    if (databaseIndex === NO_DATABASE) {
      // The records of sessions have no database either. They stay with their shard.
      if (request.count > 1) return;
      this.isUnitOpen = request.isWord(0, 'multi');
      if (!this.isUnitOpen) this.endUnit();
      return;
    }
    const keys = this.server.commands.findCalled(request)?.keys.find(request);
    if (keys === undefined || keys.count === 0) return;
    const slot = slotOfRange(bytes, request.startOf(keys.positions[0]), request.endOf(keys.positions[0]));
    switch (this.phases[slot]) {
      case ELSEWHERE:
      case WAITING:
        return;
      case SENT:
        this.sendChange(bytes.subarray(start, end));
        this.onChange();
        return;
    }
    this.unitCommands.push(Buffer.from(bytes.subarray(start, end)));
    for (let i = 0; i < keys.count; i++) this.unitKeys.push(request.text(keys.positions[i]));
    if (!this.isUnitOpen) this.endUnit();
  }

  private endUnit(): void {
    const { unitKeys, unitCommands, current } = this;
    if (unitCommands.length === 0) return;
    if (current !== null && unitKeys.some((key) => current.mayContain(key))) {
      // The keys' current values already contain all effects of the unit, so forwarding it too would apply some twice.
      for (const key of unitKeys) current.addChanged(key);
    } else {
      for (const command of unitCommands) {
        if (this.large === null) this.sendChange(command);
        else this.held.push(command);
      }
    }
    this.unitKeys = [];
    this.unitCommands = [];
    this.onChange();
  }

  /** @param encoded is copied */
  private sendChange(encoded: Buffer): void {
    if (this.isAtCommandBoundary) this.batch.raw(encoded);
    else this.interrupted.push(Buffer.from(encoded));
  }

  private checkDataset(): void {
    if (this.database.table !== this.table) this.isBroken = true;
  }

  private step(): boolean {
    const { current } = this;
    if (current === null) return this.beginSlot();
    if (this.large !== null) {
      this.sendLarge(this.large);
      return true;
    }
    const key = current.take();
    if (key !== null) {
      if (!this.sendKey(key)) current.addLarge(key);
      return true;
    }
    const largeKeys = current.takeLarge();
    if (largeKeys.length > 0) this.freezeLarge(largeKeys);
    else this.endSlot(current.slot);
    return true;
  }

  private beginSlot(): boolean {
    const next = this.waiting.next();
    if (next.done === true) return false;
    this.current = new UnsentKeys(this.slotIndex, next.value);
    this.phases[next.value] = CURRENT;
    return true;
  }

  private endSlot(slot: number): void {
    this.phases[slot] = SENT;
    this.current = null;
    this.slotsSent++;
  }

  /** Returns false, and sends nothing, if the value is large. */
  private sendKey(key: string): boolean {
    const { batch, dumps } = this;
    const entry = this.database.named(key).forPeek();
    if (!entry.exists) {
      // The target may have an older value.
      batch.add(['DEL', key]);
      return true;
    }
    if (needsSteps(entry)) return false;
    const expireAtMs = entry.expiresAtMs ?? 0;
    if (entry.type === TypeCode.String) {
      batch.set(key, entry, expireAtMs);
    } else {
      batch.restore(key, expireAtMs, dumps, dumps.prepare(entry));
    }
    this.keysSent++;
    return true;
  }

  private freezeLarge(keys: readonly string[]): void {
    const large: LargeKeySender[] = [];
    for (const key of keys) {
      const entry = this.database.named(key).forPeek();
      if (!entry.exists) {
        this.batch.add(['DEL', key]);
        continue;
      }
      large.push(new LargeKeySender(entry, this.batch, this.dumpOptions, this.maxArgumentBytes));
    }
    this.large = large;
  }

  /** Does the next step for the frozen values: serializes a piece, or sends one. */
  private sendLarge(large: LargeKeySender[]): void {
    const next = large.at(-1);
    if (next === undefined) {
      for (const change of this.held) this.batch.raw(change);
      this.held = [];
      this.large = null;
      return;
    }
    const serializedBytes = next.step();
    if (serializedBytes !== null) {
      this.serializedBytes += serializedBytes;
      return;
    }
    for (const change of this.interrupted) this.batch.raw(change);
    this.interrupted = [];
    large.pop();
    this.keysSent++;
  }
}
