/** The server stays within the memory limit of its container, with and without `maxmemory`. */
import { beforeEach, expect, test } from 'vitest';
import { blockCounts } from '../../../../../src/data/keyspace/store/block-allocator.js';
import { Persistence } from '../../../../../src/engine/persistence/persistence.js';
import { withFooter } from '../../../../../src/engine/persistence/rdb/dump-payload.js';
import { writeFunction } from '../../../../../src/engine/persistence/rdb/writer.js';
import { ListContainer, ValueTypeCode } from '../../../../../src/data/rdb/format.js';
import { RdbOutput } from '../../../../../src/data/rdb/output.js';
import { errorReply } from '../../../../support/resp.js';
import { TestServer, type TestClient } from '../../../../support/test-server.js';
import { installScripting } from '../../../../../src/engine/scripting/install-scripting.js';

const MB = 1024 * 1024;
const FULL = errorReply('OOM command not allowed when the process is near its memory limit.');
const DOES_NOT_FIT = errorReply(
  'OOM command not allowed because it would exceed the memory limit of the process.',
);
const TOO_LARGE = errorReply("OOM the reply does not fit in the server's memory");

let server: TestServer;
let client: TestClient;

function limit(containerMegabytes: number, residentMegabytes: number): void {
  server.memoryFigures.containerBytes = containerMegabytes * MB;
  server.memoryFigures.residentBytes = residentMegabytes * MB;
  server.advance(1100);
}

beforeEach(() => {
  server = new TestServer({ 'busy-reply-threshold': '1' });
  installScripting(server.server);
  new Persistence(server.server);
  client = server.connect();
});

test('near the limit writes and new scripts are refused, and reads and deletions work', () => {
  client.call('set', 'k', 'v');
  limit(256, 230);
  expect([client.call('set', 'k', 'w'), client.call('script', 'load', 'return 1')]).toEqual([FULL, FULL]);
  expect([client.call('get', 'k'), client.call('del', 'k')]).toEqual(['v', 1]);
  expect(server.logLines).toContain('The process is near its memory limit of 256mb. Writes are refused.');
  limit(256, 200);
  expect(client.call('set', 'k', 'w')).toBe('OK');
});

test("writes are refused near the limit of V8's heap", () => {
  server.memoryFigures.heapUsedBytes = server.memoryFigures.heapLimitBytes * 0.95;
  server.advance(1100);
  expect(client.call('set', 'k', 'v')).toEqual(FULL);
});

test('a burst of writes is stopped between two periodic checks', () => {
  limit(256, 200);
  let written = 0;
  for (; written < 100 && client.call('setrange', `k${written}`, MB, 'x') === MB + 1; written++) {
    server.memoryFigures.residentBytes += MB;
  }
  expect(written).toBe(18);
});

/** Leaves so many megabytes below the limit for writes, and 4.8 more for a command that has begun. The process grows with each new block. */
function leave(megabytes: number): void {
  const otherBytes = (64 * 0.85 - megabytes) * MB - blockCounts.allocatedBytes;
  server.memoryFigures.containerBytes = 64 * MB;
  Object.defineProperty(server.memoryFigures, 'residentBytes', {
    configurable: true,
    get: () => otherBytes + blockCounts.allocatedBytes,
  });
  server.advance(1100);
}

test('no command copies a long string that a snapshot shares, unless there is room', () => {
  client.call('pfadd', 'string', 'element');
  client.call('setrange', 'string', 8_000_000, 'x');
  client.call('config', 'set', 'rdb-key-save-delay', 10_000_000);
  for (let i = 0; i < 100; i++) client.call('set', `other:${i}`, 'x');
  leave(1);
  client.call('bgsave');
  const before = blockCounts.allocatedBytes;
  for (const command of ['incr', 'increx'])
    expect(client.call(command, 'string')).toEqual(errorReply('ERR value is not an integer or out of range'));
  expect(client.call('incrbyfloat', 'string', 1)).toEqual(errorReply('ERR value is not a valid float'));
  expect(client.call('pfadd', 'string', 'other')).toEqual(DOES_NOT_FIT);
  expect(blockCounts.allocatedBytes - before).toBeLessThan(MB);
});

test('a short command whose result does not fit is refused, and changes nothing', () => {
  client.call('config', 'set', 'busy-reply-threshold', 0);
  const fill = `for i = 1, 100 do
    local member = i .. ('x'):rep(80000)
    redis.call('sadd', 'set', member) redis.call('geoadd', 'zset', 0, 0, member) redis.call('rpush', 'ids', 1)
  end
  redis.call('setrange', 'string', 8000000, 'x') redis.call('set', 'weight:1', ('x'):rep(80000))`;
  expect(client.call('eval', fill, 0)).toBeNull();
  client.call('set', 'target', 'kept');
  const compressed = new RdbOutput(true);
  compressed.byte(ValueTypeCode.List);
  compressed.lengthOf(150);
  for (let i = 0; i < 150; i++) compressed.string('x'.repeat(60_000));
  const payload = withFooter(compressed.take(), 10).latin1Slice();
  server.connect().call('subscribe', 'news');
  server.connect().call('psubscribe', '*');
  leave(1);
  const commands = [
    'setrange target 8000000 x',
    'setbit target 64000000 1',
    'bitfield target set u8 64000000 1',
    'setrange string 9000000 x',
    'bitop not target string',
    'copy string target replace',
    'copy set target replace',
    'sunionstore target set',
    'sinterstore target set set',
    'sdiffstore target set missing',
    'sunion set missing',
    'zunionstore target 1 zset',
    'zinterstore target 2 zset set',
    'zdiffstore target 1 zset',
    'zrangestore target zset 0 -1',
    'geosearchstore target zset fromlonlat 0 0 byradius 1 km',
    'lcs string target',
    'dump set',
  ].map((line) => line.split(' '));
  for (const command of [...commands, ['publish', 'news', 'x'.repeat(4 * MB)]]) {
    expect([command[0], client.call(...command)]).toEqual([command[0], DOES_NOT_FIT]);
  }
  expect(client.call('setbit', 'string', 5, 1)).toBe(0);
  expect(client.call('zrangestore', 'part', 'zset', 0, 2)).toBe(3);
  // These two learn the size of their result while they build it.
  for (const command of [
    ['sort', 'ids', 'get', 'weight:*', 'store', 'target'],
    ['restore', 'target', '0', payload, 'replace'],
  ]) {
    leave(1);
    client.send(...command);
    server.advance(10);
    expect(client.replies()).toMatchObject([
      { text: expect.stringMatching(/^OOM .* memory limit/) as string },
    ]);
  }
  expect(client.call('get', 'target')).toBe('kept');
});

test('a packed list of very many small elements is refused, although its bytes would fit', () => {
  const count = 200_000;
  const listpack = Buffer.alloc(6 + 2 * count + 1, 1);
  listpack.writeUInt32LE(listpack.length);
  listpack.writeUInt16LE(0xffff, 4);
  listpack[listpack.length - 1] = 0xff;
  const output = new RdbOutput(false);
  output.byte(ValueTypeCode.ListQuicklist2);
  output.lengthOf(1);
  output.lengthOf(ListContainer.Packed);
  output.string(listpack.latin1Slice());
  const payload = withFooter(output.take(), 10).latin1Slice();
  const restore = (): unknown => {
    client.send('restore', 'list', 0, payload);
    server.advance(100);
    return client.replies()[0];
  };
  leave(1);
  expect(restore()).toEqual(DOES_NOT_FIT);
  leave(50);
  expect([restore(), client.call('llen', 'list')]).toEqual(['OK', count]);
});

test('FUNCTION RESTORE is refused if its expanded libraries do not fit', () => {
  const output = new RdbOutput(true);
  for (let i = 0; i < 40; i++)
    writeFunction(
      output,
      `#!lua name=l${i}\nredis.register_function('f${i}', function() end) --${'x'.repeat(60_000)}`,
    );
  const payload = withFooter(output.take(), 10).latin1Slice();
  leave(1);
  expect([client.call('function', 'restore', payload), client.call('function', 'list')]).toEqual([
    DOES_NOT_FIT,
    [],
  ]);
  leave(50);
  expect(client.call('function', 'restore', payload)).toBe('OK');
});

test.each([
  "redis.call('copy', 'k', 'k' .. i)",
  "redis.call('set', 'k' .. i, ARGV[1])",
  // Only the stream for the replicas grows.
  "redis.call('set', 'k', ARGV[1])",
])('a script is stopped before %s passes the limit', (call) => {
  const value = 'x'.repeat(100_000);
  client.call('config', 'set', 'busy-reply-threshold', 0);
  client.call('set', 'k', value);
  leave(10);
  const propagated = server.propagatedBy(() => {
    expect(client.call('eval', `for i = 1, 600 do ${call} end`, 0, value)).toMatchObject({
      text: expect.stringContaining(DOES_NOT_FIT.text),
    });
  });
  expect(propagated.length).toBeGreaterThan(20);
  expect(server.memoryFigures.residentBytes).toBeLessThan(60 * MB);
});

test('a script cannot make a request that does not fit by repeating a string', () => {
  leave(10);
  const source =
    "local t, s = {}, ('x'):rep(100000) for i = 1, 500 do t[i] = s end return redis.pcall('exists', unpack(t))";
  expect(client.call('eval', source, 0)).toEqual(DOES_NOT_FIT);
});

test('a transaction gets errors for the writes that do not fit, and may still delete', () => {
  client.call('setrange', 'k', 2 * MB, 'x');
  leave(1);
  client.call('multi');
  for (let i = 0; i < 4; i++) client.call('copy', 'k', `k${i}`);
  client.call('del', 'k');
  expect(client.call('exec')).toEqual([1, 1, DOES_NOT_FIT, DOES_NOT_FIT, 1]);
});

test('a maxmemory that does not fit gets a warning with one that does', () => {
  limit(1024, 64);
  client.call('config', 'set', 'maxmemory', '608mb');
  expect(server.logLines).toEqual([]);
  client.call('config', 'set', 'maxmemory', '609mb');
  expect(server.logLines).toEqual([expect.stringMatching(/609mb does not fit .* of 1024mb.* at most 608mb/)]);
  expect(new TestServer({ maxmemory: '8gb' }).logLines).toEqual([expect.stringContaining('does not fit')]);
});

test.each([
  ['many replies', "local t = {} for i = 1, 50 do t[i] = redis.call('getrange', 'k', i, -1) end"],
  ['one reply', "return #redis.call('mget', unpack(cjson.decode('[' .. ('\"k\",'):rep(50) .. '\"k\"]')))"],
])('a script cannot hold %s beyond its share of the free memory', (_name, source) => {
  client.call('config', 'set', 'busy-reply-threshold', 0);
  client.call('setrange', 'k', MB, 'x');
  limit(256, 190);
  expect(client.call('eval', source, 0)).toMatchObject({
    text: expect.stringContaining('not enough memory'),
  });
  expect(client.call('eval', "return #redis.call('get', 'k')", 0)).toBe(MB + 1);
});

test('used_memory counts scripts and functions', () => {
  const used = (): number => server.server.memory.read();
  const before = used();
  client.call('script', 'load', `return 1 --${'x'.repeat(MB)}`);
  client.call('function', 'load', `#!lua name=a\nredis.register_function('f', next) --${'x'.repeat(MB)}`);
  expect(used() - before).toBeGreaterThan(2 * MB);
  client.call('script', 'flush');
  client.call('function', 'delete', 'a');
  expect(used()).toBe(before);
});

test('a reply that does not fit is replaced by an error, also in a transaction', () => {
  client.call('setrange', 'k', MB, 'x');
  limit(64, 54);
  const large = ['mget', ...Array<string>(10).fill('k')];
  expect(client.call(...large)).toEqual(TOO_LARGE);
  for (const command of [['multi'], ['incr', 'n'], large, ['incr', 'n']]) client.call(...command);
  expect(client.call('exec')).toEqual([1, TOO_LARGE, 2]);
});

test.each(['', 'for i = 1, 200000 do end'])(
  'the endless result of a script ends with an error: %s',
  (delay) => {
    const source = `${delay} local t = {("x"):rep(1000)} for i = 1, 100 do t = {t, t} end return t`;
    limit(64, 54);
    client.send('eval', source, 0);
    server.advance(100);
    expect(client.replies()).toEqual([TOO_LARGE]);
    client.send('client', 'reply', 'skip');
    client.send('eval', source, 0);
    server.advance(100);
    expect(client.call('ping')).toBe('PONG');
  },
);

test('a large write is refused before it runs if its copies do not fit', () => {
  limit(256, 210);
  expect(client.call('set', 'k', 'x'.repeat(12 * MB))).toEqual(DOES_NOT_FIT);
  expect(client.call('exists', 'k')).toBe(0);
  expect(client.call('set', 'k', 'x'.repeat(4 * MB))).toBe('OK');
});

test('a large argument is dropped as it arrives when memory runs short, and the connection goes on', () => {
  const half = 'x'.repeat(4 * MB);
  client.sendBytes(`*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$${8 * MB}\r\n${half}`);
  limit(256, 232);
  client.sendBytes(half);
  expect(client.client.decoder.heldBytes).toBe(0);
  client.sendBytes('\r\nEXISTS k\r\n');
  expect(client.replies()).toEqual([DOES_NOT_FIT, 0]);
});
