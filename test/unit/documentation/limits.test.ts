/**
 * The limits of the protocol and of Lua, for which docs/reference/compatibility.md refers to this file. Each row has the error, the last
 * size that is accepted, and a request of that size.
 */
import { describe, expect, test } from 'vitest';
import { encodeRequest } from '../../support/resp.js';
import { TestServer } from '../../support/test-server.js';
import { installScripting } from '../../../src/engine/scripting/install-scripting.js';

const MIB = 1024 * 1024;

type Case = [error: string, limit: number, bytesOf: (size: number) => string];

const command = (...words: (string | number)[]): string => encodeRequest(words).latin1Slice();
const script = (source: string): string => command('EVAL', source, 0);
const names = (count: number, prefix = 'a'): string =>
  Array.from({ length: count }, (_, i) => prefix + i).join();
const nested = (depth: number): string => `local t = {} for i = 2, ${depth} do t = {t} end`;

function check(directives: Record<string, string>, [error, limit, bytesOf]: Case): void {
  const server = new TestServer({ 'proto-max-bulk-len': '2mb', 'busy-reply-threshold': '0', ...directives });
  server.server.acl.loadAtStart([]);
  installScripting(server.server);
  const [accepted, refused] = [limit, limit + 1].map((size) => {
    const client = server.connect();
    client.sendBytes(bytesOf(size));
    return client.takeBytes();
  });
  expect(accepted).not.toMatch(directives.requirepass === undefined ? /^-/m : /Protocol/);
  expect(refused).toContain(error);
}

describe('a client gets', () => {
  test.each<Case>([
    ['Protocol error: invalid bulk length', 2 * MIB, (n) => `*1\r\n$${n}\r\n`],
    ['Protocol error: invalid multibulk length', 33_554_432, (n) => `*${n}\r\n`],
    ['Protocol error: too big inline request', 65_536, (n) => 'x'.repeat(n)],
    ['DB index is out of range', 15, (n) => command('SELECT', n)],
    [
      'string exceeds maximum allowed size (proto-max-bulk-len)',
      2 * MIB,
      (n) => command('SETRANGE', 'k', n - 1, 'x'),
    ],
    ['bit offset is not an integer or out of range', 16 * MIB, (n) => command('SETBIT', 'k', n - 1, 1)],
    [
      'Insufficient memory, transient memory for LCS exceeds proto-max-bulk-len',
      723,
      (n) => command('SET', 'k', 'x'.repeat(n)) + command('LCS', 'k', 'k', 'LEN'),
    ],
    ['value is not a valid float', 5119, (n) => command('INCRBYFLOAT', 'k', '1.'.padEnd(n, '0'))],
  ])('%s', (...row) => check({}, row));

  test.each<Case>([
    ['Protocol error: unauthenticated multibulk length', 10, (n) => `*${n}\r\n`],
    ['Protocol error: unauthenticated bulk length', 16_384, (n) => `*1\r\n$${n}\r\n`],
  ])('%s', (...row) => check({ requirepass: 'secret' }, row));
});

describe('a script gets', () => {
  test.each<Case>([
    ['Invalid script shebang', MIB, (n) => script(`${'#!lua'.padEnd(n)}\n`)],
    ['chunk has too many syntax levels', 199, (n) => script('do '.repeat(n) + 'end '.repeat(n))],
    ['has more than 200 local variables', 200, (n) => script(`local ${names(n)}`)],
    [
      'has more than 60 upvalues',
      60,
      (n) => script(`local ${names(n)} local function f() return ${names(n)} end`),
    ],
    [
      'stack overflow',
      20_000,
      (n) => script(`local function f(n) return n > 0 and not f(n - 1) end f(${n - 2})`),
    ],
    [
      'loop in gettable',
      100,
      (n) => script(`local t = {} for i = 2, ${n} do t = setmetatable({}, {__index = t}) end return t.x`),
    ],
    ['too many results to unpack', 7999, (n) => script(`unpack({}, 1, ${n})`)],
    ['string slice too long', 8000, (n) => script(`string.byte(("x"):rep(${n}), 1, -1)`)],
    ['too many captures', 32, (n) => script(`string.find("", ("()"):rep(${n}))`)],
    [
      'Found too many nested data structures',
      1000,
      (n) => script(`cjson.decode(("["):rep(${n}) .. ("]"):rep(${n}))`),
    ],
    ['Cannot serialise, excessive nesting', 1000, (n) => script(`${nested(n)} cjson.encode(t)`)],
    ['Bad data format in input.', 1000, (n) => script(`cmsgpack.unpack(("\\145"):rep(${n}) .. "\\1")`)],
    ['reached lua stack limit', 1000, (n) => script(`${nested(n + 1)} return t`)],
  ])('%s', (...row) => check({}, row));
});
