/** The size of a script or of its values must not decide the depth of the stack, or multiply the memory of a string. */
import { describe, expect, test } from 'vitest';
import { openJson } from '../../../../src/engine/scripting/libraries/cjson.js';
import { openMessagePack } from '../../../../src/engine/scripting/libraries/cmsgpack.js';
import { openStruct } from '../../../../src/engine/scripting/libraries/struct.js';
import { compile } from '../../../../src/engine/scripting/lua/compiler.js';
import { LuaSyntaxError } from '../../../../src/engine/scripting/lua/error.js';
import { StringBuilder } from '../../../../src/base/resp/string-builder.js';
import { LuaRunner } from '../../../support/lua.js';

const LONG = 20_000;

function run(source: string, limitBytes?: number): string {
  const runner = new LuaRunner(1_000_000, limitBytes);
  for (const open of [openJson, openMessagePack, openStruct]) open(runner.machine);
  return runner.run(source);
}

describe('a long chain of operators', () => {
  test.each([
    ['arithmetic', `local x = 1 return 0${' + x * 2 - x'.repeat(LONG)}`, String(LONG)],
    ['indexing', `local x = { 7 } x.x = x return x${'.x'.repeat(1000)}[1]`, '7'],
    ['or as a value', `local x return x${' or x'.repeat(LONG)} or 7`, '7'],
    ['and as a condition', `local x = 1 if x${' and x'.repeat(LONG)} then return 1 end return 2`, '1'],
    ['or as a condition', `local x if x${' or x'.repeat(LONG)} then return 1 end return 2`, '2'],
  ])('%s has its result', (_name, source, result) => {
    expect(run(source)).toBe(result);
  });

  test.each([
    ['fields', `return x${'.x'.repeat(LONG)}`],
    ['calls', `return x${'()'.repeat(LONG)}`],
    ['methods', `x${':m()'.repeat(LONG)}`],
    ['comparisons', `return x${' == x'.repeat(LONG)}`],
    ['variables', `local x${', x'.repeat(10 * LONG)}`],
  ])('too many %s are a syntax error', (_name, source) => {
    expect(() => compile(source, '@user_script')).toThrow(LuaSyntaxError);
  });
});

describe('cjson with the highest depth limit', () => {
  test('refuses a text that is nested too deeply for the stack', () => {
    const source = 'cjson.decode_max_depth(2^31 - 1) return pcall(cjson.decode, ("["):rep(100000))';
    expect(run(source)).toContain('Found too many nested data structures');
  });

  test('refuses a table that contains itself', () => {
    const source = 'cjson.encode_max_depth(2^31 - 1) local t = {} t[1] = t return pcall(cjson.encode, t)';
    expect(run(source)).toContain('excessive nesting');
  });
});

describe('long strings', () => {
  test('upper and lower change only ASCII letters', () => {
    const source = `local s = ("aZ\\181\\223\\255"):rep(1000)
      return s:upper() == ("AZ\\181\\223\\255"):rep(1000), s:lower() == ("az\\181\\223\\255"):rep(1000),
        s:reverse() == ("\\255\\223\\181Za"):rep(1000)`;
    expect(run(source)).toBe('true true true');
  });

  test.each(['upper', 'lower', 'reverse'])('the result of %s counts as memory of the script', (name) => {
    const source = `local s = ("aZ"):rep(500000) local before = gcinfo() s:${name}() return gcinfo() - before > 900`;
    expect(run(source)).toBe('true');
  });

  test('a builder keeps the order of more pieces than one block has', () => {
    const pieces = Array.from({ length: 5000 }, (_, index) => `${index},`);
    const builder = new StringBuilder();
    for (const piece of pieces) builder.add(piece);
    expect(builder.finish()).toBe(pieces.join(''));
    expect(builder.length).toBe(pieces.join('').length);
  });
});

describe('the memory limit of 4 MB', () => {
  const LIMIT_BYTES = 4 * 1024 * 1024;
  const TREE = 'local t = {1} for i = 1, 15 do t = {t, t, t, t} end';

  test.each([
    ['tables of cjson.decode', 'cjson.decode("[" .. ("[],"):rep(1e6) .. "!")'],
    ['tables of cmsgpack.unpack', String.raw`cmsgpack.unpack(("\144"):rep(1e6) .. "\193")`],
    ['cjson.encode of shared tables', `${TREE} cjson.encode(t)`],
    ['cmsgpack.pack of shared tables', `${TREE} cmsgpack.pack(t)`],
    ['escapes of cjson.encode', String.raw`cjson.encode(("\1"):rep(1e6))`],
    ['escapes of format', String.raw`return ("%q"):format(("\0"):rep(2e6))`],
    ['captures of gsub', 'return ("x"):rep(1e6):gsub(".+", ("%0"):rep(100))'],
    ['coroutines that resume each other', 'local function f() coroutine.wrap(f)() end f()'],
    ['coroutines in a table', 'local t = {} for i = 1, 5e4 do t[i] = coroutine.wrap(next) end'],
    ['subjects of gmatch', 'local t = {} for i = 1, 100 do t[i] = (("x"):rep(1e6) .. i):gmatch(".") end'],
    ['loaded functions', 'local t = {} for i = 1, 100 do t[i] = loadstring(("f()"):rep(5000)) end'],
    ['variable arguments', 'local function f(...) return 1 + f(1, ...) end f()'],
    ['the tokens of a source', 'assert(loadstring(("f()"):rep(1e5)))'],
  ])('holds for %s', (_name, source) => {
    expect(run(source, LIMIT_BYTES)).toContain('not enough memory');
  });
});

describe('an argument that is far out', () => {
  test.each([
    ['unpack', 'return select("#", unpack({}, 1e300, 1e300))', '1'],
    ['concat', 'return table.concat({[2^53] = "a"}, "", 2^53, 2^53)', 'a'],
    [
      'insert',
      'local t = {1, [0] = 0, [-5] = 5} table.insert(t, -1e15, 9) return t[2], t[1], t[0], t[-4], t[-5], t[-1e15]',
      '1 0 nil 5 nil 9',
    ],
    [
      'a pattern',
      'return pcall(string.find, ("a"):rep(6000), ("a?"):rep(6000))',
      'false pattern too complex',
    ],
    ['tonumber', 'return tonumber(("1"):rep(1e6) .. "x"), tonumber("0x" .. ("f"):rep(1e6))', 'nil inf'],
    [
      'struct.unpack',
      'local s = ("x"):rep(2e6) return pcall(struct.unpack, ("c"):rep(2e6), s)',
      'false stack overflow (too many results)',
    ],
  ])('does not keep %s busy', (_name, source, result) => {
    expect(run(source).replace('script:1: ', '')).toBe(result);
  });
});

test('long and numeric strings are keys of a table like others', () => {
  const source = `local t, long = {}, ("x"):rep(17000)
    for i = 1, 20 do t[long .. i] = i t[tostring(1e8 + i)] = -i end
    return t[long .. 7], t["100000007"], t[100000007], t[long], #next(t)`;
  expect(run(source)).toBe('7 -7 nil nil 17001');
});
