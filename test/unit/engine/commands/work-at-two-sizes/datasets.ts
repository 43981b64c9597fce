/** The data and the state of the server that a command finds. */
import type { TestClient } from '../../../../support/test-server.js';
import type { KnownValues } from './forms.js';
import { memberOf, nameOf, times, type Size } from './sizes.js';

type Words = (string | number)[];

/** The commands that make a value of a number of elements, by the group of the commands that use it. */
const VALUES = {
  string: (key, count, size) => [['SET', key, size.repeats === 4 ? memberOf(size, 0) : '1'.repeat(count)]],
  counter: (key) => [['SET', key, 1]],
  bitmap: (key, count, size) => [['SET', key, '\xff'.repeat(Math.max(count, size.length))]],
  hash: (key, count, size) => [
    ['HSET', key, ...times(count, (i) => [memberOf(size, i), i === 0 ? '1' : memberOf(size, i)])],
  ],
  list: (key, count, size) => [['RPUSH', key, ...members(count, size)]],
  set: (key, count, size) => [['SADD', key, ...members(count, size)]],
  'sorted-set': (key, count, size) => [
    ['ZADD', key, ...times<string | number>(count, (i) => [i, memberOf(size, i)])],
  ],
  geo: (key, count, size) => [
    ['GEOADD', key, ...times<string | number>(count, (i) => [1 + i / 1e4, 1, memberOf(size, i)])],
  ],
  hyperloglog: (key, count, size) => [['PFADD', key, ...members(count, size)]],
  stream: (key, count, size) => [
    ...Array.from({ length: count }, (_, i) => ['XADD', key, `${i + 1}-1`, 'field', memberOf(size, i)]),
    ['XGROUP', 'CREATE', key, nameOf(size, 'group'), 0],
    [
      'XREADGROUP',
      'GROUP',
      nameOf(size, 'group'),
      nameOf(size, 'consumer'),
      'COUNT',
      Math.ceil(count * 0.7),
      'STREAMS',
      key,
      '>',
    ],
  ],
  keys: (key, count, size) => [['MSET', key, 1, ...times(count, (i) => [nameOf(size, 'other', i), 'value'])]],
  nothing: () => [],
} satisfies Record<string, (key: string, count: number, size: Size) => Words[]>;

export type Dataset = keyof typeof VALUES;

const EVERY_TYPE: readonly Dataset[] = ['set', 'string', 'hash', 'list', 'sorted-set', 'stream'];

/** The datasets on which a command runs. Its options are tried on the first one. */
export function datasetsOf(name: string, group: string, hasKeys: boolean): readonly Dataset[] {
  if (/^(dump|restore|copy|memory\|usage)$/.test(name)) return EVERY_TYPE;
  if (/^(keys|scan|randomkey|flush|swapdb|dbsize|p?sync|save|bg)/.test(name)) return ['keys'];
  if (/^(incr|decr)/.test(name)) return ['counter'];
  if (/^(msetnx|xgroup\|create)$/.test(name)) return ['nothing'];
  if (group in VALUES) return [group as Dataset];
  return [hasKeys || name === 'debug' ? 'set' : 'nothing'];
}

/** With many keys the size is in their number, and not in that of their elements. */
export function datasetCommands(dataset: Dataset, size: Size, keyCount: number): Words[] {
  const elements = keyCount > 4 ? 2 : size.elements;
  return Array.from({ length: keyCount }, (_, i) =>
    VALUES[dataset](nameOf(size, 'key', i), elements, size),
  ).flat();
}

function members(count: number, size: Size): string[] {
  return times(count, (i) => memberOf(size, i));
}

/** Gives the server and the client the state that a command works on. `other` is a second client, which ends with the case. */
export function prepare(name: string, size: Size, client: TestClient, other: TestClient): KnownValues {
  const names = (prefix: string): string[] => times(size.elements, (i) => nameOf(size, prefix, i));
  if (name.startsWith('restore')) {
    return { 'serialized-value': String(other.call('DUMP', nameOf(size, 'key'))) };
  }
  if (/^(pubsub|s?publish|[ps]?unsubscribe|reset)/.test(name)) {
    const subscriber = /unsubscribe|reset/.test(name) ? client : other;
    for (const command of ['SUBSCRIBE', 'SSUBSCRIBE', 'PSUBSCRIBE'])
      subscriber.send(command, ...names('channel'));
  } else if (name.startsWith('acl|')) {
    other.call(
      'ACL',
      'DELUSER',
      'none',
      ...(other.call('ACL', 'USERS') as string[]).filter((user) => user !== 'default'),
    );
    for (const user of names('username')) other.deliver(`ACL SETUSER ${user} +@all\r\n`);
  } else if (/^(exec|discard|unwatch)$/.test(name)) {
    client.send('WATCH', ...names('key'));
    if (name !== 'unwatch') client.sendBytes(`MULTI\r\n${names('INCR counter').join('\r\n')}\r\n`);
  } else if (name === 'client|caching') {
    client.send('CLIENT', 'TRACKING', 'ON', 'OPTIN');
  } else if (/^(eval|script\||fcall|function\|)/.test(name)) {
    return prepareScripts(name, size, other);
  }
  return {};
}

function prepareScripts(name: string, size: Size, client: TestClient): KnownValues {
  const constants = times(size.elements, (i) => `[ '${memberOf(size, i)}' ] = ${i}`).join();
  const body = `local t, list = {${constants}}, {}
    for _, text in ipairs(ARGV) do t[text] = 1 end
    for text in pairs(t) do list[#list + 1] = text end
    return {cjson.decode(cjson.encode(list)), cmsgpack.unpack(cmsgpack.pack(t)), table.concat(list):upper()}`;
  if (!name.startsWith('f')) return { script: body, sha1: String(client.call('SCRIPT', 'LOAD', body)) };
  const registrations = times(
    size.elements,
    (i) =>
      `redis.register_function{function_name = '${nameOf(size, 'function', i)}', callback = f, flags = {'no-writes'}}`,
  );
  const code = `#!lua name=${nameOf(size, 'library')}\nlocal function f(KEYS, ARGV) ${body} end ${registrations.join(' ')}`;
  client.call('FUNCTION', 'FLUSH');
  client.call('FUNCTION', 'LOAD', code);
  return {
    'library-name': nameOf(size, 'library'),
    'function-code': code,
    'serialized-value': String(client.call('FUNCTION', 'DUMP')),
  };
}
