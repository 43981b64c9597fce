/**
 * Reports the keys that a cluster node takes from another node, and the keys that it deletes because another node has
 * taken them. The product has no event for that, so this module wraps methods of the server's parts.
 *
 * A deletion counts as a move if no other reason applies: this node is a loaded master, no command deletes the key, it
 * has not expired, and its slot was not lost to another owner.
 */
import { digestOfEntry } from '../../commands/debug/digest.js';
import { keySlot } from '../../resp/key-slot.js';
import type { DataService } from '../../launch/data-server.js';
import type { SimulatedMember } from '../world/simulated-member.js';
import type { Scene } from './scene.js';

export function observeKeyMoves(scene: Scene, member: SimulatedMember, { server }: DataService): void {
  const { dispatcher, keyspace, persistenceStatus, slotDeletion } = server;
  const [database] = keyspace.databases;
  const { hash } = member.process;
  const decides = (): boolean => server.role === 'master' && persistenceStatus.loading === null;

  const notify = server.notify.bind(server);
  server.notify = (eventClass, event, key, databaseIndex) => {
    // The source of a whole slot keeps its keys until the end of the move.
    if (event === 'restore' && decides() && keyspace.hiddenSlots?.hasKey(key) !== true) {
      scene.emit('key-taken', member, key, digestOfEntry(database.entries.get(key), hash));
    }
    notify(eventClass, event, key, databaseIndex);
  };

  /** The slot whose former keys are being deleted because the slot came back. */
  let clearedSlot: number | null = null;
  const complete = slotDeletion.complete.bind(slotDeletion);
  slotDeletion.complete = (slot) => {
    clearedSlot = slot;
    complete(slot);
    clearedSlot = null;
  };
  const isSlotLost = (slot: number): boolean => slot === clearedSlot || slotDeletion.isPending(slot);
  // Clients never delete the key of a numbered write, so such a deletion is not the purpose of the running command.
  const isOrdered = (key: string): boolean => dispatcher.isExecuting && scene.writes.of(key) === null;

  /** The key that RESTORE with REPLACE deletes before it writes the new value. */
  let replacedKey: string | null = null;
  const deleteKey = database.delete.bind(database);
  database.delete = (key) => {
    replacedKey = key;
    const wasThere = deleteKey(key);
    replacedKey = null;
    return wasThere;
  };

  const remove = database.remove.bind(database);
  database.remove = (entry) => {
    const { key } = entry;
    if (
      key !== replacedKey &&
      decides() &&
      !isOrdered(key) &&
      !database.isExpired(entry) &&
      !isSlotLost(keySlot(key))
    ) {
      scene.emit('key-moved', member, key, digestOfEntry(entry, hash));
    }
    remove(entry);
  };
}
