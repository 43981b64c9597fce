/** What the deletion of an entry does to the pending entries of groups: the options KEEPREF, DELREF and ACKED. */
import type { Entry } from '../../../data/keyspace/entry.js';
import type { Request } from '../../../base/resp/request.js';
import type { Client } from '../../server/clients/client.js';
import type { Group } from '../../../data/value-types/stream/groups/group.js';
import type { StreamId } from '../../../data/value-types/stream/stream-id.js';
import type { Stream } from '../../../data/value-types/stream/stream.js';
import { propagateAcknowledgement } from './propagation.js';

/** `keepref` leaves pending entries, `delref` removes them, and `acked` deletes only entries that no group needs. */
export type Mode = 'keepref' | 'delref' | 'acked';

export const MODE_SYNTAX = '[condition<KEEPREF|DELREF|ACKED>]';

export function modeAt(request: Request, index: number): Mode | null {
  if (request.isWord(index, 'keepref')) return 'keepref';
  if (request.isWord(index, 'delref')) return 'delref';
  return request.isWord(index, 'acked') ? 'acked' : null;
}

/** Whether some group has not read an id yet. */
export function isUnread(stream: Stream, id: StreamId): boolean {
  for (const group of stream.groups.inOrder()) if (group.lastDeliveredId.compare(id) < 0) return true;
  return false;
}

export function isPending(stream: Stream, id: StreamId): boolean {
  for (const group of stream.groups.inOrder()) if (group.pending.find(id)) return true;
  return false;
}

/** Removes a pending entry, and propagates that as XACK. Returns false when the id is not pending. */
export function acknowledge(client: Client, entry: Entry, group: Group, id: StreamId): boolean {
  if (!group.pending.remove(id)) return false;
  propagateAcknowledgement(client, entry, group, id);
  entry.keyspace.dirty++;
  return true;
}
