/** Numbers in byte strings: the formats that Redis accepts and prints. */
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import {
  formatDouble,
  INT64_MAX,
  INT64_MIN,
  parseDouble,
  parseInt64,
  parseSafeInteger,
  parseUint64,
} from '../../../../src/base/resp/numbers.js';

describe('integers', () => {
  test.each([
    ['0', 0],
    ['-1', -1],
    ['42', 42],
    ['999999999999999', 999999999999999],
    ['9007199254740991', Number.MAX_SAFE_INTEGER],
    ['-9007199254740991', Number.MIN_SAFE_INTEGER],
  ])('%s is a safe integer', (text, value) => {
    expect(parseSafeInteger(text)).toBe(value);
    expect(parseInt64(text)).toBe(BigInt(value));
  });

  const notCanonical = [
    '',
    '-',
    '+1',
    '-0',
    '00',
    '01',
    '-01',
    ' 1',
    '1 ',
    '1.0',
    '1e3',
    '0x10',
    'a',
    '1a',
    '\xb2',
    '1\0',
  ];

  test.each(notCanonical)('%j is not a canonical integer', (text) => {
    expect(parseSafeInteger(text)).toBeNaN();
    expect(parseInt64(text)).toBeNull();
    expect(parseUint64(text)).toBeNull();
  });

  test('integers beyond the safe range need a bigint', () => {
    expect(parseSafeInteger('9007199254740992')).toBeNaN();
    expect(parseSafeInteger('-9007199254740992')).toBeNaN();
    expect(parseInt64('9007199254740993')).toBe(9007199254740993n);
  });

  test('integers beyond 64 bits are refused', () => {
    expect(parseInt64('9223372036854775807')).toBe(INT64_MAX);
    expect(parseInt64('-9223372036854775808')).toBe(INT64_MIN);
    expect(parseInt64('9223372036854775808')).toBeNull();
    expect(parseInt64('-9223372036854775809')).toBeNull();
    expect(parseUint64('18446744073709551615')).toBe(18446744073709551615n);
    expect(parseUint64('18446744073709551616')).toBeNull();
    expect(parseUint64('-1')).toBeNull();
  });

  test('formatted integers parse to the same value', async () => {
    await fc.assert(
      fc.property(fc.bigInt({ min: INT64_MIN, max: INT64_MAX }), (value) => {
        expect(parseInt64(String(value))).toBe(value);
        const isSafe = Number.isSafeInteger(Number(value));
        expect(parseSafeInteger(String(value))).toBe(isSafe ? Number(value) : NaN);
      }),
    );
  });
});

describe('doubles', () => {
  test.each([
    ['1', 1],
    ['+1', 1],
    ['-1.5', -1.5],
    ['.5', 0.5],
    ['5.', 5],
    ['1e3', 1000],
    ['1E-3', 0.001],
    ['0.0', 0],
    ['0e999', 0],
    ['-0', -0],
    ['inf', Infinity],
    ['+INF', Infinity],
    ['-Infinity', -Infinity],
    ['0x10', 16],
    ['-0X1.8p1', -3],
    ['0x.8', 0.5],
    ['0x1p-1074', 5e-324],
    ['0x1.fffffffffffff8p0', 2],
    ['0x1.fffffffffffffp1023', Number.MAX_VALUE],
    ['-0XfF', -255],
    ['4.9e-324', 5e-324],
    ['1.7976931348623157e308', Number.MAX_VALUE],
  ])('the double %s is %d', (text, value) => expect(parseDouble(text)).toBe(value));

  test.each([
    '',
    ' 1',
    '1 ',
    'nan',
    'e1',
    '.',
    '+',
    '1e',
    '1e+',
    '1.2.3',
    '--1',
    '0x',
    '0xg',
    '0x.p1',
    '0x1p',
    '0x1p1024',
    '0x1p-1080',
    '0x1p-99999999999',
    'infinit',
    'in',
    '1,5',
    '\xa01',
    '1e309',
    '-1e309',
    '1e-400',
  ])('%j is not a double', (text) => expect(parseDouble(text)).toBeNaN());

  test('text of any length is refused quickly', () => {
    expect(parseDouble('1'.repeat(5001))).toBeNaN();
    expect(parseDouble('0'.repeat(4999) + '7')).toBe(7);
  });

  // The expected texts are those of Redis 7.2. The format depends on the number of digits as well as on the
  // magnitude.
  test.each([
    [0, '0'],
    [-0, '-0'],
    [3, '3'],
    [-7, '-7'],
    [1.5, '1.5'],
    [0.1, '0.1'],
    [-0.001, '-0.001'],
    [0.000001, '0.000001'],
    [0.0000001, '1e-7'],
    [0.00012345678, '1.2345678e-4'],
    [1.1 + 2.2, '3.3000000000000003'],
    [123456.789, '123456.789'],
    [1234.5678901234567, '1234.5678901234567'],
    [12345.678901234567, '1.2345678901234567e+4'],
    [9007199254740993, '9007199254740992'],
    [1e17, '100000000000000000'],
    [2 ** 60, '1152921504606846976'],
    [2 ** 62, '4611686018427387904'],
    [-(2 ** 62), '-4611686018427387904'],
    [1e19, '1e+19'],
    [12345678901234567890, '12345678901234567000'],
    [1e100, '1e+100'],
    [-1.5e300, '-1.5e+300'],
    [5e-324, '5e-324'],
    [Infinity, 'inf'],
    [-Infinity, '-inf'],
    [NaN, 'nan'],
  ])('%d is formatted as %s', (value, text) => expect(formatDouble(value)).toBe(text));

  test('formatted doubles parse to the same value, here and in JavaScript', async () => {
    await fc.assert(
      fc.property(fc.double({ noNaN: true, noDefaultInfinity: true }), (value) => {
        const text = formatDouble(value);
        expect(parseDouble(text)).toBe(value);
        expect(Number(text)).toBe(value);
      }),
      { numRuns: 2000 },
    );
  });
});

test('a large double gets an exponent only with more than six decimals', () => {
  expect([1700000000.125, -10000.123456, 10000.1234567].map(formatDouble)).toEqual([
    '1700000000.125',
    '-10000.123456',
    '1.00001234567e+4',
  ]);
});
