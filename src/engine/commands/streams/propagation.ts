/**
 * The forms in which changes of streams are propagated. The effect replaces a command that depends on the time, or that older replicas do
 * not know. All these commands are idempotent.
 */
import type { Entry } from '../../../data/keyspace/entry.js';
import { ByteRange } from '../../../base/resp/byte-range.js';
import type { CommandWriter } from '../../../base/resp/command-writer.js';
import type { Client } from '../../server/clients/client.js';
import { exactCounter } from '../../../data/value-types/stream/counter-precision.js';
import type { Group } from '../../../data/value-types/stream/groups/group.js';
import type { Consumer } from '../../../data/value-types/stream/groups/pending-entries.js';
import type { StreamId } from '../../../data/value-types/stream/stream-id.js';

const idText = new ByteRange();

export function withId(writer: CommandWriter, id: StreamId): CommandWriter {
  const { bytes, start, end } = id.format(idText);
  return writer.bytes(bytes, start, end);
}

function withCounter(writer: CommandWriter, counter: number): CommandWriter {
  return Number.isSafeInteger(counter) ? writer.integer(counter) : writer.text(String(exactCounter(counter)));
}

/** Propagates the current pending entry of a group, which was delivered, claimed or is about to be dropped. */
export function propagateClaim(client: Client, entry: Entry, group: Group, consumer: Consumer): void {
  const writer = client.server.dispatcher.propagateAs(client, 14);
  if (writer === null) return;
  const { id, deliveredAtMs, deliveryCount } = group.pending.current;
  withId(writer.text('XCLAIM').text(entry.key).text(group.name).text(consumer.name).text('0'), id);
  withCounter(writer.text('TIME').integer(deliveredAtMs).text('RETRYCOUNT'), deliveryCount);
  withId(writer.text('FORCE').text('JUSTID').text('LASTID'), group.lastDeliveredId);
}

export function propagatePosition(client: Client, entry: Entry, group: Group): void {
  const writer = client.server.dispatcher.propagateAs(client, 7);
  if (writer === null) return;
  withId(writer.text('XGROUP').text('SETID').text(entry.key).text(group.name), group.lastDeliveredId);
  withCounter(writer.text('ENTRIESREAD'), group.entriesRead ?? -1);
}

export function propagateConsumer(client: Client, entry: Entry, group: Group, consumer: Consumer): void {
  const writer = client.server.dispatcher.propagateAs(client, 5);
  writer?.text('XGROUP').text('CREATECONSUMER').text(entry.key).text(group.name).text(consumer.name);
}

export function propagateAcknowledgement(client: Client, entry: Entry, group: Group, id: StreamId): void {
  const writer = client.server.dispatcher.propagateAs(client, 4);
  if (writer !== null) withId(writer.text('XACK').text(entry.key).text(group.name), id);
}

export function propagateDeletion(client: Client, entry: Entry, id: StreamId): void {
  const writer = client.server.dispatcher.propagateAs(client, 3);
  if (writer !== null) withId(writer.text('XDEL').text(entry.key), id);
}
