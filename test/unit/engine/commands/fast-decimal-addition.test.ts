import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  addLongDoubles,
  formatLongDouble,
  parseLongDouble,
} from '../../../../src/engine/commands/long-double.js';
import { addPlainDecimals } from '../../../../src/engine/commands/fast-decimal-addition.js';
import { ByteRange } from '../../../../src/base/resp/byte-range.js';

const [first, second, result] = [new ByteRange(), new ByteRange(), new ByteRange()];

function quickSum(a: string, b: string): string | null {
  if (!addPlainDecimals(first.setText(a), second.setText(b), result)) return null;
  return result.bytes.latin1Slice(result.start, result.end);
}

function exactSum(a: string, b: string): string {
  const sum = addLongDoubles(parseLongDouble(a) ?? 'infinite', parseLongDouble(b) ?? 'infinite');
  return sum === 'infinite' ? sum : formatLongDouble(sum);
}

describe('the sum of plain decimals', () => {
  it('is that of long doubles', async () => {
    const digits = (most: number): fc.Arbitrary<string> =>
      fc.string({ unit: fc.constantFrom(...'0000999912345678'), minLength: 1, maxLength: most, size: 'max' });
    const whole = fc.oneof(
      digits(15),
      digits(3),
      fc.nat(49).map((bits) => String(2 ** bits)),
      fc.nat(49).map((bits) => String(2 ** bits - 1)),
    );
    const fraction = fc.oneof(
      digits(17),
      digits(2),
      fc.nat(17).map((n) => '9'.repeat(n)),
      fc.nat(16).map((n) => `${'0'.repeat(n)}1`),
    );
    const decimal = fc
      .tuple(fc.constantFrom('', '-'), whole, fraction)
      .map(([sign, a, b]) => `${sign}${a}.${b}`);
    let computed = 0;
    await fc.assert(
      fc.property(decimal, decimal, (a, b) => {
        const sum = quickSum(a, b);
        if (sum !== null) computed++;
        return sum === null || sum === exactSum(a, b);
      }),
      { numRuns: 20_000 },
    );
    expect(computed).toBeGreaterThan(12_000);
  });

  it.each(['0.1', '-0.37', '19.99', '0.000001'])(
    'computes nearly all steps of a counter that grows by %s',
    (step) => {
      let value = '3';
      let leftOver = 0;
      for (let i = 0; i < 3000; i++) {
        const sum = quickSum(value, step);
        value = exactSum(value, step);
        if (sum === null) leftOver++;
        else expect(sum).toBe(value);
      }
      expect(leftOver).toBeLessThan(10);
    },
  );

  it.each([
    '',
    '-',
    '.5',
    '+1',
    '1e3',
    '0x10',
    'inf',
    ' 1',
    '1 ',
    '1.2.3',
    '1'.repeat(16),
    `0.${'1'.repeat(18)}`,
  ])('is not computed for %j', (text) => {
    expect([quickSum(text, '1'), quickSum('1', text)]).toEqual([null, null]);
  });

  it('has no sign when it is zero', () => {
    expect([quickSum('-0', '-0.0'), quickSum('-1.1', '1.1')]).toEqual(['0', '0']);
  });
});
