/** Bitmaps, HyperLogLogs and texts that are longer than those of the random commands, so that the loops over words run. */
import * as fc from 'fast-check';
import { afterAll, beforeAll, describe, test } from 'vitest';
import { needs } from '../support/programs.js';
import { command, maybe, several, type RandomCommand } from './random/arguments.js';
import { ComparedServers } from './random/compared-servers.js';

const key = fc.constantFrom('a', 'b', 'c', 'with an odd length');

describe('commands on long strings get the replies of Redis 8', () => {
  needs('redis8');
  let servers: ComparedServers;
  beforeAll(async () => {
    servers = await ComparedServers.start('redis8');
  });
  afterAll(() => servers.stop());

  function check(commands: fc.Arbitrary<RandomCommand>, numRuns: number): Promise<void> {
    const sequences = fc.array(commands, { minLength: 40, maxLength: 60 });
    return fc.assert(
      fc.property(sequences, (sequence) => servers.compare(2, sequence)),
      { numRuns },
    );
  }

  test('for bitmaps', () => {
    const length = fc.oneof(fc.nat(600), fc.nat(40_000));
    const piece = fc.oneof(
      fc.constantFrom('\0', '\xff'),
      fc.string({ unit: 'binary-ascii', minLength: 1 }),
      fc.constant('\x81\xf0\x07'),
    );
    const text = fc.tuple(piece, length).map(([repeated, bytes]) => ''.padEnd(bytes, repeated));
    const index = fc.integer({ min: -5000, max: 5000 }).map(String);
    const bit = fc.constantFrom('0', '1');
    return check(
      fc.oneof(
        command('append', key, text),
        command('bitcount', key, maybe(index, index, maybe('bit'))),
        command('bitpos', key, bit, maybe(index, maybe(index, maybe('bit')))),
        command(
          'bitop',
          fc.constantFrom('and', 'or', 'xor', 'diff', 'diff1', 'andor', 'one'),
          key,
          several(key),
        ),
        command('bitop', 'not', key, key),
        command('get', key),
      ),
      15,
    );
  });

  test('for LCS', () => {
    const text = fc.string({ unit: fc.constantFrom('a', 'b', 'c', '\xff'), maxLength: 500, size: 'max' });
    const option = fc.constantFrom('len', 'idx');
    return check(fc.oneof(command('set', key, text), command('lcs', key, key, maybe(option))), 10);
  });

  test('for HyperLogLogs in both encodings', () => {
    const elements = fc
      .tuple(fc.string({ maxLength: 20 }), fc.oneof(fc.nat(30), fc.nat(900)))
      .map(([prefix, count]) => Array.from({ length: count }, (_, i) => `${prefix}${i}`));
    return check(
      fc.oneof(
        command('pfadd', key, elements),
        command('pfadd', key, elements),
        command('pfcount', several(key)),
        command('pfmerge', key, several(key, 2)),
        command('del', key),
        command('get', key),
      ),
      15,
    );
  });
});
