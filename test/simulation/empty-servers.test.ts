/** Two empty servers of a durable group do not replace the data of the third. */
import { describe, expect, test } from 'vitest';
import { runEmptyServers } from './empty-servers.js';

describe.each(['three', 'directed', 'sentinels', 'shard'] as const)(
  'two empty servers of the shape "%s"',
  (shape) => {
    test.each([
      ['acknowledge nothing if the third has kept running', null, true],
      ['yield to a third that returns within the window, and save their writes', 4000, true],
      ['yield to a late third if they have had no write', 15_000, false],
      ['keep serving if they have had writes and the window is over', 15_000, true],
    ])('%s', (_title, delayMs, writesEarly) => {
      for (const seed of [1, 5])
        expect(runEmptyServers({ seed, shape, delayMs, writesEarly })?.report).toBeUndefined();
    });
  },
);
