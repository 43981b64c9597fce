/** Arguments that are cut in SLOWLOG and MONITOR. */
import { describe, expect, test } from 'vitest';
import {
  truncateArgument,
  formatForMonitor,
} from '../../../../../src/engine/server/statistics/argument-truncation.js';

describe("a command in MONITOR's output", () => {
  test('a command is shown completely, with quotes', () => {
    expect(formatForMonitor(['SET', 'a b', '\0'])).toBe('"SET" "a b" "\\x00"');
  });

  test('a command is cut where the line would become too long for a string', () => {
    expect(formatForMonitor(['SET', 'key', 'x'.repeat(100)], 16)).toBe(
      '"SET" "key" "xxxx... (96 more bytes)"',
    );
    expect(formatForMonitor(['MSET', 'x'.repeat(20), 'y', 'z'], 10)).toBe(
      '"MSET" "xxx... (17 more bytes)" ... (2 more arguments)',
    );
  });
});

test('an argument is cut only if it is longer than allowed', () => {
  expect(truncateArgument('12345', 5)).toBe('12345');
  expect(truncateArgument('123456', 5)).toBe('12345... (1 more bytes)');
});
