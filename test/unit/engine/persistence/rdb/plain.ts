/** Values as plain data, which tests can compare and generate. */
import {
  DEFAULT_ENCODING_LIMITS,
  type EncodingLimits,
} from '../../../../../src/data/keyspace/encoding-limits.js';
import type { DetachedValue, Value } from '../../../../../src/data/keyspace/value.js';
import { DumpEncoder, type DumpOptions } from '../../../../../src/engine/persistence/rdb/dump-payload.js';
import { parseDouble } from '../../../../../src/base/resp/numbers.js';
import { ErrorReply } from '../../../../support/resp.js';
import { TestServer } from '../../../../support/test-server.js';

export type Plain =
  | { type: 'string'; value: string }
  | { type: 'list'; value: string[] }
  | { type: 'set'; value: string[] }
  | { type: 'zset'; value: [string, number][] }
  | { type: 'hash'; value: [string, string][] }
  | { type: 'stream'; value: PlainStream };

export interface PlainStream {
  entries: { id: string; fields: string[]; values: string[] }[];
  lastId: string;
  maxDeletedId: string;
  entriesAdded: number;
  groups: {
    name: string;
    lastDeliveredId: string;
    entriesRead: number | null;
    pending: { id: string; consumer: string; deliveredAtMs: number; deliveryCount: number }[];
    consumers: { name: string; seenAtMs: number; activeAtMs: number; pending: string[] }[];
  }[];
}

/** Values are made and read with commands, as the key `k` of this server. */
const server = new TestServer();
const client = server.connect();

function call<T>(...words: (string | number)[]): T {
  const reply = client.call(...words);
  server.propagated.length = 0;
  if (reply instanceof ErrorReply) throw new Error(`${words[0]}: ${reply.text}`);
  return reply as T;
}

function pairsOf<T>(flat: readonly T[]): [T, T][] {
  return Array.from({ length: flat.length / 2 }, (_, i) => [flat[2 * i], flat[2 * i + 1]]);
}

export function plainOf(value: Value): Plain {
  client.client.database.named('k').forWrite().replace(value.copy());
  const type = call<Plain['type']>('TYPE', 'k');
  switch (type) {
    case 'string':
      return { type, value: call('GET', 'k') };
    case 'list':
      return { type, value: call('LRANGE', 'k', 0, -1) };
    case 'set':
      return { type, value: call<string[]>('SMEMBERS', 'k').sort() };
    case 'zset': {
      const members = pairsOf(call<string[]>('ZRANGE', 'k', 0, -1, 'WITHSCORES'));
      return { type, value: members.map(([member, score]) => [member, parseDouble(score)]) };
    }
    case 'hash':
      return { type, value: pairsOf(call<string[]>('HGETALL', 'k')).sort(([a], [b]) => (a < b ? -1 : 1)) };
    case 'stream':
      return { type, value: plainStream() };
  }
}

function fieldsOf(flat: unknown): <T>(name: string) => T {
  const fields = new Map(pairsOf(flat as unknown[]));
  return <T>(name: string) => fields.get(name) as T;
}

function plainStream(): PlainStream {
  const stream = fieldsOf(call('XINFO', 'STREAM', 'k', 'FULL', 'COUNT', 0));
  return {
    entries: stream<[string, string[]][]>('entries').map(([id, flat]) => ({
      id,
      fields: pairsOf(flat).map(([field]) => field),
      values: pairsOf(flat).map(([, value]) => value),
    })),
    lastId: stream('last-generated-id'),
    maxDeletedId: stream('max-deleted-entry-id'),
    entriesAdded: stream('entries-added'),
    groups: stream<unknown[]>('groups')
      .map(fieldsOf)
      .map((group) => ({
        name: group('name'),
        lastDeliveredId: group('last-delivered-id'),
        entriesRead: group('entries-read'),
        pending: group<[string, string, number, number][]>('pending').map(
          ([id, consumer, deliveredAtMs, deliveryCount]) => ({ id, consumer, deliveredAtMs, deliveryCount }),
        ),
        consumers: group<unknown[]>('consumers')
          .map(fieldsOf)
          .map((consumer) => ({
            name: consumer('name'),
            seenAtMs: consumer('seen-time'),
            activeAtMs: consumer('active-time'),
            pending: consumer<[string][]>('pending').map(([id]) => id),
          })),
      })),
  };
}

/** The value that some commands leave in the key `k`. */
export function valueAfter(
  commands: Iterable<(string | number)[]>,
  limits = DEFAULT_ENCODING_LIMITS,
): DetachedValue {
  const own = new TestServer(directivesOf(limits)).connect();
  for (const words of commands) {
    const reply = own.call(...words);
    if (reply instanceof ErrorReply) throw new Error(`${words[0]}: ${reply.text}`);
  }
  return own.client.database.get('k')!.copy();
}

function directivesOf(limits: EncodingLimits): Record<string, string> {
  const settings = Object.entries(limits).filter(
    ([name, limit]) => limit !== DEFAULT_ENCODING_LIMITS[name as keyof EncodingLimits],
  );
  return Object.fromEntries(
    settings.map(([name, limit]) => [name.replace(/[A-Z]/g, '-$&').toLowerCase(), String(limit)]),
  );
}

/** Makes a value from plain data, element by element. */
export function valueOf(plain: Exclude<Plain, { type: 'stream' }>, limits?: EncodingLimits): DetachedValue {
  switch (plain.type) {
    case 'string':
      return valueAfter([['SET', 'k', plain.value]], limits);
    case 'list':
    case 'set':
      return valueAfter(
        plain.value.map((element) => [plain.type === 'list' ? 'RPUSH' : 'SADD', 'k', element]),
        limits,
      );
    case 'zset':
      return valueAfter(
        plain.value.map(([member, score]) => ['ZADD', 'k', Object.is(score, -0) ? '-0' : score, member]),
        limits,
      );
    case 'hash':
      return valueAfter(
        plain.value.map((pair) => ['HSET', 'k', ...pair]),
        limits,
      );
  }
}

export function payloadOf(value: Value, options: DumpOptions): Buffer {
  return new DumpEncoder(options).complete(value);
}
