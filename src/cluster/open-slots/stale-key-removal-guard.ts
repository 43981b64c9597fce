/**
 * The target's side of the removal of stale key copies (duplicate-key-tracker.ts). The owner of a slot may remove them even if the slot is closed
 * here. A delayed removal must not delete a key that has really moved since, so each arriving key revokes that permission for all existing
 * connections.
 */
import type { Request } from '../../base/resp/request.js';
import type { Client } from '../../engine/server/clients/client.js';
import { COPY_REMOVAL_TIME } from '../../engine/server/keys/migration-duplicate-keys.js';
import type { ClusterView } from '../view/cluster-view.js';
import type { Slot } from '../view/slots.js';
import { senderOf } from './stale-migrate-detection.js';

const OUTDATED_REMOVAL = 'ERR The slot or its keys have moved meanwhile';

export class StaleKeyRemovalGuard {
  /** For each slot, the newest connection id at the time when its last key arrived. Removals from connections up to that id are refused. */
  private readonly outdatedIds = new Map<Slot, number>();

  constructor(private readonly view: ClusterView) {}

  /** Whether a RESTORE-ASKING removes a stale copy. One that carries a value from MIGRATE has no ABSTTL, and so has fewer arguments. */
  isRemoval({ name }: Client, request: Request): boolean {
    return (
      request.count === 6 && request.text(2) === COPY_REMOVAL_TIME && senderOf(this.view, name) !== undefined
    );
  }

  onKeyArrived({ server }: Client, slot: Slot): void {
    this.outdatedIds.set(slot, server.clients.lastId);
  }

  refusal({ id, name }: Client, slot: Slot): string | null {
    const isOwner = this.view.ownerOf(slot) === senderOf(this.view, name);
    return isOwner && id > (this.outdatedIds.get(slot) ?? 0) ? null : OUTDATED_REMOVAL;
  }
}
