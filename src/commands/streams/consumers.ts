/** Consumers of stream groups. A consumer is created when a command names it for the first time. */
import type { StreamConsumer, StreamGroup } from '../../keyspace/values/stream-group.js';
import type { Client } from '../../server/clients/client.js';
import { EventClass } from '../../server/keys/notifications.js';
import { notify } from '../lookups.js';

export function findOrAddConsumer(
  client: Client,
  key: string,
  group: StreamGroup,
  name: string,
): { readonly consumer: StreamConsumer; readonly isNew: boolean } {
  const known = group.consumer(name);
  if (known !== undefined) return { consumer: known, isNew: false };
  const consumer = group.addConsumer(name, client.server.keyspace.nowMs);
  if (consumer === undefined) throw new Error('stream group: the new consumer exists already');
  client.server.keyspace.dirty++;
  notify(client, EventClass.Stream, 'xgroup-createconsumer', key);
  return { consumer, isNew: true };
}
