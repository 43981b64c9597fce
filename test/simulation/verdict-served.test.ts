/** After each mistake at members of `vedette serve`, the status names the cause, and its verdict comes true. */
import { describe, expect, test } from 'vitest';
import { MISTAKES, type MistakeName } from '../../src/simulator/serve/mistakes.js';
import { servedContradictions } from './verdict/served-experiment.js';

describe.each(['master', 'replica'] as const)('at the %s', (at) => {
  test.each(Object.keys(MISTAKES) as MistakeName[])(
    'the status and the outcome agree after: %s',
    async (name) => {
      expect(await servedContradictions(name, at)).toEqual([]);
    },
  );
});
