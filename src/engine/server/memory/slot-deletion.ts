/**
 * Deletes all keys of slots that this cluster master has lost. It works in slices and propagates each deletion.
 *
 * Clients are served between slices. The cluster's gate redirects their commands for these slots, so no client sees a part of a slot or
 * adds to it. Before this node takes a slot again, the caller must {@link SlotDeletion.complete} its deletion, so that old keys do not mix
 * with the new ones.
 *
 * No slice runs while writes are paused, because a shutdown and a switchover rely on a dataset that does not change.
 *
 * A slice is limited by a number of keys instead of a duration, because in the simulator the time is constant within a step.
 */
import type { Timer } from '../../../base/platform/platform.js';
import { DELETED } from '../../../data/keyspace/key-events.js';
import type { Client } from '../clients/client.js';
import type { Server } from '../server.js';

/** A slice of this many keys takes less than a millisecond, and about two in a process that has not deleted keys before. */
const KEYS_PER_SLICE = 100;
const SLICE_INTERVAL_MS = 1;
const PAUSED_INTERVAL_MS = 10;

export class SlotDeletion {
  private readonly pending = new Set<number>();
  private timer: Timer | null = null;

  constructor(private readonly server: Server) {}

  /** Runs the first slice immediately, unless writes are paused. Slots without keys are skipped. */
  begin(slots: Iterable<number>): void {
    const { slotIndex } = this.server.keyspace;
    for (const slot of slots) if (slotIndex !== null && slotIndex.countIn(slot) > 0) this.pending.add(slot);
    if (this.timer === null) this.slice();
  }

  get isActive(): boolean {
    return this.pending.size > 0;
  }

  isPending(slot: number): boolean {
    return this.pending.has(slot);
  }

  /** Deletes the remaining keys of a slot synchronously, if the slot is being deleted. */
  complete(slot: number): void {
    if (!this.pending.delete(slot) || this.server.role !== 'master') return;
    this.deleteKeys(slot, Infinity);
    this.server.dispatcher.endUnit(true);
  }

  /** Deletes all keys of a slot for the running command of a client. The deletions are propagated instead of that command. */
  deleteFor(client: Client, slot: number): void {
    this.deleteKeys(slot, Infinity, client);
  }

  close(): void {
    this.timer?.cancel();
    this.timer = null;
    this.pending.clear();
  }

  private slice(): void {
    this.timer = null;
    // A replica does not delete keys by itself, and it is about to replace its dataset with its master's.
    if (this.server.role !== 'master') this.pending.clear();
    const isPaused = this.server.pause.pausesWrites;
    if (!isPaused) this.deleteSlice();
    this.server.ports.cluster?.slotRules.onKeysMoved();
    this.server.dispatcher.endUnit(true);
    this.server.scheduleTurnEnd();
    if (this.pending.size === 0) return;
    this.timer = this.server.platform.timers.after(isPaused ? PAUSED_INTERVAL_MS : SLICE_INTERVAL_MS, () => {
      this.server.beginTurn();
      this.slice();
    });
  }

  private deleteSlice(): void {
    let left = KEYS_PER_SLICE;
    for (const slot of this.pending) {
      left -= this.deleteKeys(slot, left);
      if (left === 0) break;
      this.pending.delete(slot);
    }
  }

  /** Returns the number of deleted keys. */
  private deleteKeys(slot: number, limit: number, client: Client | null = null): number {
    const { server } = this;
    const { keyspace, config, propagation } = server;
    const database = keyspace.databases[0];
    const word = config.values['lazyfree-lazy-server-del'] ? 'UNLINK' : 'DEL';
    const keys = keyspace.slotIndex?.keysIn(slot, limit) ?? [];
    for (const key of keys) {
      const entry = database.get(key);
      if (entry === undefined) throw new Error('slot deletion: a key of the index is not in the database');
      entry.remove();
      if (client === null) server.notifications.asMove(() => entry.changed(DELETED));
      else entry.changed(DELETED);
      if (client === null) propagation.add(database.index, [word, key]);
      else server.dispatcher.propagateTexts(client, [word, key]);
    }
    return keys.length;
  }
}
