/**
 * The target's side of the removal of copies (target-copies.ts). The owner of a slot may remove them even if the slot is closed here.
 * A removal that was delayed must not hit a key that has really moved since, so a key ends the right of all present connections.
 */
import type { Request } from '../../base/resp/request.js';
import type { Client } from '../../engine/server/clients/client.js';
import { COPY_REMOVAL_TIME } from '../../engine/server/keys/target-copies.js';
import type { ClusterView } from '../view/cluster-view.js';
import type { Slot } from '../view/slots.js';
import { senderOf } from './replaced-sender.js';

const OUTDATED_REMOVAL = 'ERR The slot or its keys have moved meanwhile';

export class RemovalGuard {
  /** The id of the newest connection at the time when the last key of each slot arrived. */
  private readonly outdatedIds = new Map<Slot, number>();

  constructor(private readonly view: ClusterView) {}

  /** @param request a RESTORE-ASKING. With a value from MIGRATE it has no ABSTTL, and so fewer arguments. */
  isRemoval({ name }: Client, request: Request): boolean {
    return (
      request.count === 6 && request.text(2) === COPY_REMOVAL_TIME && senderOf(this.view, name) !== undefined
    );
  }

  noteKey({ server }: Client, slot: Slot): void {
    this.outdatedIds.set(slot, server.clients.lastId);
  }

  refusal({ id, name }: Client, slot: Slot): string | null {
    const isOwner = this.view.ownerOf(slot) === senderOf(this.view, name);
    return isOwner && id > (this.outdatedIds.get(slot) ?? 0) ? null : OUTDATED_REMOVAL;
  }
}
