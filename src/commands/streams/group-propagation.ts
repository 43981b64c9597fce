/**
 * Propagates changes of consumer groups. The result is propagated instead of the original command, because
 * the effect of that command depends on the time. The propagated commands can be applied twice.
 */
import type { PendingEntry, StreamGroup } from '../../keyspace/values/stream-group.js';
import { formatStreamId } from '../../keyspace/values/stream-id.js';
import type { Client } from '../../server/clients/client.js';

/** Propagates the state of a pending entry that was delivered, claimed or dropped. */
export function propagateClaim(client: Client, key: string, group: StreamGroup, pending: PendingEntry): void {
  client.server.dispatcher.propagateTexts(client, [
    'XCLAIM',
    key,
    group.name,
    pending.consumer.name,
    '0',
    formatStreamId(pending.key),
    'TIME',
    String(pending.deliveredAtMs),
    'RETRYCOUNT',
    String(pending.deliveryCount),
    'FORCE',
    'JUSTID',
    'LASTID',
    formatStreamId(group.lastDeliveredId),
  ]);
}

/** Propagates the position of a group that has read entries without making them pending. */
export function propagateGroupPosition(client: Client, key: string, group: StreamGroup): void {
  client.server.dispatcher.propagateTexts(client, [
    'XGROUP',
    'SETID',
    key,
    group.name,
    formatStreamId(group.lastDeliveredId),
    'ENTRIESREAD',
    String(group.entriesRead ?? -1),
  ]);
}

export function propagateConsumer(
  client: Client,
  key: string,
  group: StreamGroup,
  consumerName: string,
): void {
  client.server.dispatcher.propagateTexts(client, [
    'XGROUP',
    'CREATECONSUMER',
    key,
    group.name,
    consumerName,
  ]);
}
