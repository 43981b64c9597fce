import { expect, test } from 'vitest';
import type { Fault } from '../../../../../../src/apps/vedette/compare/settings.js';
import {
  recommend,
  type Figures,
} from '../../../../../../src/apps/vedette/compare/verdict/recommendation.js';

function cell(
  topology: string,
  pauseMs: number | null,
  lostWrites: number,
  keysAffected: number | null,
  fault: Fault = 'kill',
  trials = 2,
): Figures {
  return { topology, fault, trials, pauseMs, lostWrites, keysAffected };
}

test.each<[string, Figures[], string[]]>([
  [
    'names what each topology is best at',
    [cell('A', 1100, 400, 1), cell('B', 2000, 100, 0.6), cell('serve', 400, 0, 1)],
    [
      'Choose serve to lose the fewest writes (0, against 100 to 400) and have the shortest pause (0.40 s, against 1.1 s to 2.0 s).',
      'Without serve, choose B to lose the fewest writes (100, against 400) and affect the fewest keys (60%, against 100%).',
      'Without serve, choose A to have the shortest pause (1.1 s, against 2.0 s).',
    ],
  ],
  [
    'does not favor a topology that is best at nothing',
    [cell('A', 2000, 0, null), cell('B', 1100, 3, null), cell('serve', null, 50, null)],
    [
      'Without serve, choose B to have the shortest pause (1.1 s, against 2.0 s).',
      'A and B are about equal in lost writes (0 to 3).',
    ],
  ],
  [
    'leaves out a fault that one topology has not had as often',
    [
      cell('A', 1100, 0, 1),
      cell('B', 1200, 0, 1),
      cell('A', 1, 900, 1, 'restart'),
      cell('B', 1, 0, 1, 'restart', 1),
    ],
    [
      'This advice leaves out restart, for lack of comparable results.',
      'A and B are about equal in lost writes (0), the longest pause (1.1 s to 1.2 s) and the keys affected (100%).',
    ],
  ],
  ['is empty for a single topology', [cell('A', 1100, 0, 1)], []],
])('the recommendation %s', (_title, cells, sentences) => {
  expect(recommend(cells, 'serve').map((text) => text.replaceAll('\u00a0', ' '))).toEqual(sentences);
});
