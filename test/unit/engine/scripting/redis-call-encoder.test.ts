/** The request of a script's call does not depend on the calls before it. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { encodeCommand } from '../../../../src/base/resp/command-writer.js';
import { UNSHARED_BUFFERS } from '../../../../src/base/resp/shared-buffer.js';
import { RedisCallEncoder, maxCallBytes } from '../../../../src/engine/scripting/redis-call-encoder.js';
import { argumentBytes } from '../../../../src/engine/scripting/result-writer.js';
import type { Command } from '../../../../src/engine/server/dispatch/command.js';

const newEncoder = (): RedisCallEncoder =>
  new RedisCallEncoder(
    {
      findRequested: (request) =>
        request.is(0, 'unknown') ? undefined : ({ name: request.text(0) } as Command),
    },
    { ...UNSHARED_BUFFERS, minSharedBytes: 64 * 1024 },
  );

function check(encoder: RedisCallEncoder, values: (string | number)[], site = 0): void {
  const stack = [true, ...values, true];
  const { request, named } = encoder.encode(
    stack,
    1,
    values.length,
    maxCallBytes(stack, 1, values.length),
    site,
  );
  const words = values.map((value) => argumentBytes(value)!);
  expect(request.buffer.latin1Slice(request.start, request.end)).toBe(encodeCommand(words).latin1Slice());
  expect(request.texts()).toEqual(words);
  expect(named?.name ?? 'unknown').toBe(words[0]);
}

test('each of a sequence of calls is canonical RESP', async () => {
  const texts = [0, 1, 9, 10, 100, 900].flatMap((length) => ['1'.repeat(length), '\xff'.repeat(length)]);
  const word = fc.constantFrom<(string | number)[]>(
    0,
    -0,
    1,
    -7,
    2 ** 53 - 1,
    2 ** 62,
    0.1,
    -Number.MAX_VALUE,
    NaN,
  );
  const call = fc.tuple(
    fc.constantFrom('set', 'SET', 'unknown', 5),
    fc.array(fc.oneof(word, fc.constantFrom(...texts)), { maxLength: 4 }),
  );
  const encoder = newEncoder();
  const byCount = newEncoder();
  for (const [name, args] of await fc.sample(call, { seed: 1, numRuns: 5000 })) {
    check(encoder, [name, ...args]);
    check(byCount, [name, ...args], args.length);
  }
});

test('calls stay right after a huge one, and with more call sites than are remembered', () => {
  const encoder = newEncoder();
  for (let round = 0; round < 3; round++) {
    check(encoder, ['name0', 'x'.repeat(2_000_000)]);
    encoder.clear();
    for (let site = 0; site < 600; site++) check(encoder, [`name${site}`, round], site);
  }
});

test.each([0, 1, 29, 30, 32, 33])('argument %i changes after many equal calls, and changes back', (index) => {
  const encoder = newEncoder();
  const usual = Array.from({ length: 34 }, () => 'a');
  for (let call = 1; call < 300; call++)
    check(encoder, call % 65 === 0 ? usual.with(index, 'b'.repeat(call % 3)) : usual);
});
