/**
 * Describes a server's dataset in a form that is equal on all oracles. DEBUG DIGEST is not: Redis 7.0
 * digests a score with 17 digits, later servers with the fewest, and each server treats the expiry of fields in its own way.
 */
import type { TestReply } from './resp.js';

const SCRIPT = `#!lua flags=no-writes,allow-cross-slot-keys
local function hash(key)
  local items, fields = redis.call('hgetall', key), {}
  for first = 1, #items, 2000 do
    local names = {}
    for i = first, math.min(first + 1999, #items), 2 do names[#names + 1] = items[i] end
    local expiries = redis.pcall('hpexpiretime', key, 'fields', #names, unpack(names))
    for i, name in ipairs(names) do fields[#fields + 1] = {name, items[first + 2 * i - 1], expiries[i] or -1} end
  end
  return fields
end
local function text(key)
  local value = redis.call('get', key)
  return #value > 1000 and redis.sha1hex(value) or value
end
local function zset(key)
  local items = redis.call('zrange', key, 0, -1, 'withscores')
  for i = 2, #items, 2 do items[i] = string.format('%.17g', tonumber(items[i]) + 0) end
  return items
end
local contents = {
  string = text,
  list = function(key) return redis.call('lrange', key, 0, -1) end,
  set = function(key) return redis.call('smembers', key) end,
  stream = function(key) return redis.call('xrange', key, '-', '+') end,
  hash = hash,
  zset = zset,
}
local keys, database = {}, 0
while redis.pcall('select', database).ok do
  for _, key in ipairs(redis.call('keys', '*')) do
    local kind = redis.call('type', key).ok
    keys[#keys + 1] = {database, key, kind, redis.call('pexpiretime', key), contents[kind](key)}
  end
  database = database + 1
end
return keys`;

/** The request whose reply {@link datasetOf} reads. */
export const DATASET_REQUEST = ['eval', SCRIPT, '0'] as const;

type Field = [name: string, value: string, expiresAtMs: number];
type Key = [database: number, name: string, type: string, expiresAtMs: number, contents: TestReply];

/**
 * One line for each key, sorted.
 * @param times `presence` for servers that got relative times at different moments
 */
export function datasetOf(reply: unknown, times: 'exact' | 'presence' = 'exact'): string[] {
  if (!Array.isArray(reply)) throw new Error(`the dataset could not be read: ${JSON.stringify(reply)}`);
  const expiry = (atMs: number): string => String(times === 'exact' ? atMs : atMs > 0);
  const lines = (reply as Key[]).map(([database, name, type, expiresAtMs, contents]) => {
    let shown: unknown = contents;
    if (type === 'set') shown = (contents as string[]).toSorted();
    if (type === 'hash') {
      shown = (contents as Field[])
        .map(([field, value, atMs]) => JSON.stringify([field, value, expiry(atMs)]))
        .sort();
    }
    return JSON.stringify([database, name, type, expiry(expiresAtMs), shown]);
  });
  return lines.sort();
}

/**
 * The dataset of a server that is compared with an oracle, or of the oracle itself.
 * @param call sends a request, and returns its reply with texts as Buffers or as byte strings
 */
export async function comparableDataset(
  call: (name: string, ...args: string[]) => Promise<unknown>,
): Promise<unknown> {
  const asText = (reply: unknown): unknown =>
    Array.isArray(reply) ? reply.map(asText) : Buffer.isBuffer(reply) ? reply.latin1Slice() : reply;
  return datasetOf(asText(await call(...DATASET_REQUEST)));
}
