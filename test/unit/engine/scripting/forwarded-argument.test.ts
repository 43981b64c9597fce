/** A large argument that a script only passes to `redis.call` becomes no string. No script can tell the difference. */
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { findArgumentReads } from '../../../../src/engine/scripting/argument-usage-analysis.js';
import { ForwardedArgument } from '../../../../src/engine/scripting/forwarded-argument.js';
import { TestServer, type TestClient } from '../../../support/test-server.js';
import { installScripting } from '../../../../src/engine/scripting/install-scripting.js';

const FIRST = 'a\xff'.repeat(50_000);
const SECOND = 'b\r\n'.repeat(40_000);

let server: TestServer;
let client: TestClient;
beforeEach(() => {
  server = new TestServer({ 'busy-reply-threshold': '1' });
  installScripting(server.server);
  client = server.connect();
});
afterEach(() => vi.restoreAllMocks());

/** Each stores the first argument in `k`. The numbers are the arguments that it forwards. */
const SCRIPTS: [string, number[]][] = [
  [`redis.call('set', 'k', ARGV[1])`, [1, 2]],
  [`return server.pcall('set', 'k', ARGV[1])`, [1, 2]],
  [`local value = ARGV[1] redis.call('set', 'k', value)`, [1, 2]],
  [`local call = redis.call local function store() call('set', 'k', ARGV[1]) end store()`, [1, 2]],
  [`for i = #ARGV, 1, -1 do redis.call('set', 'k', ARGV[i]) end`, [1, 2]],
  [`redis.call('set', 'k', unpack(ARGV, 1, 1))`, [1, 2]],
  [`if #ARGV[2] == ${SECOND.length} then redis.call('set', 'k', ARGV[1]) end`, [1, 2]],
  [`if ARGV[1] ~= '' and not (ARGV[2] == nil) then redis.call('set', 'k', ARGV[1]) end`, [1, 2]],
  [`if ARGV[2] > '' then redis.call('set', 'k', ARGV[1]) end`, [1]],
  [`local a, b = ARGV[1], ARGV[2] if b:sub(1, 1) == 'b' then redis.call('set', 'k', a) end`, [1]],
  [`redis.call('set', 'k', ARGV[1] .. '')`, [2]],
  [`local value = ARGV[1] value = value .. '' redis.call('set', 'k', value)`, [2]],
  [`local value = ARGV[1] redis.call('set', 'k', (function() return value .. '' end)())`, [2]],
  [
    `local redis = { call = function(a, b, c) server.call(a, b, c .. '') end } redis.call('set', 'k', ARGV[1])`,
    [2],
  ],
  [`local call = redis.call call = function(v) redis.call('set', 'k', v .. '') end call(ARGV[1])`, [2]],
  [`repeat local value = ARGV[1] redis.call('set', 'k', value) until type(value) == 'string'`, [2]],
  [`local i = 1 redis.call('set', 'k', ARGV[i] .. '')`, []],
  [`local list = ARGV redis.call('set', 'k', list[1] .. '')`, []],
  [`for i, value in ipairs(ARGV) do if i == 1 then redis.call('set', 'k', value .. '') end end`, []],
  [`ARGV[2] = ARGV[1] redis.call('set', 'k', ARGV[2])`, []],
  [`local function unpack(list) return list[1] .. '' end redis.call('set', 'k', unpack(ARGV))`, []],
];
const THROUGH_GLOBALS = [
  `redis.call('set', 'k', _G['AR' .. 'GV'][1] .. '')`,
  `redis.call('set', 'k', loadstring('return ARGV[1] .. ""')())`,
];

/** Returns the numbers of the forwarded arguments. */
function store(...command: (string | number)[]): number[] {
  const clear = vi.spyOn(ForwardedArgument.prototype, 'clear');
  expect([null, 'OK']).toContainEqual(client.call(...command, 0, FIRST, SECOND));
  expect(client.call('get', 'k') === FIRST).toBe(true);
  return (clear.mock.contexts as ForwardedArgument[]).map(({ index }) => index + 1);
}

test.each(SCRIPTS)('the script %s forwards %j', (source, forwarded) => {
  expect(store('eval', `#!lua\n${source}`)).toEqual(forwarded);
});

test.each(SCRIPTS)('the function %s forwards what it does not read', (source, forwarded) => {
  const register = (name: string, body: string): string =>
    `redis.register_function('${name}', function(keys, ARGV) ${body} end)`;
  client.call(
    'function',
    'load',
    `#!lua name=lib\n${register('other', 'return ARGV')} ${register('f', source)}`,
  );
  // A closure may outlast the call.
  expect(store('fcall', 'f')).toEqual(source.includes('function store') ? [] : forwarded);
});

test.each(THROUGH_GLOBALS)('%s forwards nothing', (source) => {
  expect(store('eval', source)).toEqual([]);
});

test('a function that takes its arguments as varargs forwards nothing', () => {
  const body = `local _, args = ... redis.call('set', 'k', args[1] .. '')`;
  client.call('function', 'load', `#!lua name=lib\nredis.register_function('f', function(...) ${body} end)`);
  expect(store('fcall', 'f')).toEqual([]);
});

test('a chain that is too deep for the analysis reads everything', () => {
  expect(findArgumentReads(`return KEYS${'.a'.repeat(100_000)}`, 0)).toBe('all');
});

test('a suspended script has its argument after the request has gone', () => {
  const keep = vi.spyOn(ForwardedArgument.prototype, 'keep');
  client.send('eval', `for i = 1, 3e6 do end return redis.call('set', 'k', ARGV[1])`, 0, FIRST);
  server.connect().call('set', 'other', 'c'.repeat(FIRST.length));
  server.advance(1000);
  expect([client.replies(), keep.mock.calls.length]).toEqual([['OK'], 1]);
  expect(client.call('get', 'k') === FIRST).toBe(true);
});
