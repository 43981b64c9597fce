/**
 * Reports the keys that a cluster node imports from another node, and the keys that it deletes because another node has imported them. The
 * product has no event for that, so this module wraps methods of the server's components.
 *
 * A deletion counts as a move if no other reason applies: the node is a master that has loaded its data, no command deletes the key,
 * neither the key nor its last field has expired, and its slot was not lost to another owner.
 */
import { digestOfEntry } from '../../../src/engine/commands/debug/digest.js';
import { RESTORED } from '../../../src/engine/persistence/dump-commands.js';
import { keySlot } from '../../../src/base/resp/key-slot.js';
import type { DataService } from '../../../src/instance/launch/data-server.js';
import type { SimulatedMember } from '../world/simulated-member.js';
import type { Scene } from './scene.js';

/** The commands with which a source replaces or deletes a copy on its target. */
const DELETING_COMMANDS = new Set(['del', 'unlink', 'restore', 'restore-asking']);

export function observeKeyMoves(scene: Scene, member: SimulatedMember, { server }: DataService): void {
  const { dispatcher, keyspace, persistenceStatus, slotDeletion } = server;
  const { hash } = member.process;
  const decides = (): boolean => server.role === 'master' && persistenceStatus.loading === null;

  // Without the bits of the channels nothing is published.
  keyspace.notifiedClasses |= RESTORED.eventClass;
  const keyEvent = keyspace.hooks.keyEvent.bind(keyspace.hooks);
  keyspace.hooks.keyEvent = (entry, event) => {
    // The source of an atomic slot migration keeps its keys until the migration ends.
    if (event === RESTORED && decides() && keyspace.hiddenSlots?.hasKey(entry.key) !== true) {
      scene.emit('key-taken', member, entry.key, digestOfEntry(entry, hash));
    }
    keyEvent(entry, event);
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

  let isDeleting = false;
  const execute = dispatcher.execute.bind(dispatcher);
  dispatcher.execute = (client, command, request) => {
    isDeleting = DELETING_COMMANDS.has(command.name);
    execute(client, command, request);
    isDeleting = false;
  };

  keyspace.hooks.beforeRemoval = (entry) => {
    const { key } = entry;
    const hasExpired = entry.isExpired || entry.isEmptied;
    if (!isDeleting && decides() && !isOrdered(key) && !hasExpired && !isSlotLost(keySlot(key))) {
      scene.emit('key-moved', member, key, digestOfEntry(entry, hash));
    }
  };
}
