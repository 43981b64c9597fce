/** The size of a script or of its values must not decide the depth of the stack, or multiply the memory of a string. */
import { describe, expect, test } from 'vitest';
import { openJson } from '../../../src/scripting/libraries/cjson.js';
import { compile } from '../../../src/scripting/lua/compiler.js';
import { LuaSyntaxError } from '../../../src/scripting/lua/error.js';
import { StringBuilder } from '../../../src/scripting/lua/string-builder.js';
import { LuaRunner } from '../../support/lua.js';

const LONG = 20_000;

function run(source: string): string {
  const runner = new LuaRunner(1_000_000);
  openJson(runner.machine);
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
    expect(run(source)).toContain('excessive depth');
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
