import { expect, test } from 'vitest';
import { analyse } from '../../../../../src/apps/vedette/compare/analysis.js';
import { violationsOf, type Limits } from '../../../../../src/apps/vedette/compare/limits.js';
import type { Observation, ProgramObservation } from '../../../../../src/apps/vedette/compare/observation.js';
import {
  columnOf,
  FAULT_MS,
  observationOf,
  resultsOf,
  writesAround,
} from '../../../../support/comparison.js';

function violations(limits: Limits, changes: Partial<Observation> = {}): string[] {
  const trials = [analyse(observationOf('sentinel')), analyse(observationOf('sentinel', changes))];
  return violationsOf(resultsOf([columnOf('sentinel', trials)]), limits);
}

function programWith(result: Partial<ProgramObservation['result']>, endMs = 4000): ProgramObservation {
  return {
    result: { exitStatus: null, errorReplies: {}, uncheckedWrites: 0, ...result },
    endMs,
    recoveryMs: FAULT_MS + 2000,
  };
}

test('a limit may be reached, and applies to each trial', () => {
  expect(violations({ maxPause: 1110, maxFailed: 110, maxLost: 0 })).toEqual([]);
  expect(violations({ maxPause: 1109, maxFailed: 109, maxLost: 1 }, { lostWrites: [1, 2] })).toEqual([
    'Sentinel vedette: a pause of 1110 ms, with --max-pause 1109ms.',
    'Sentinel vedette: 110 failed operations, with --max-failed 109.',
    'Sentinel vedette: 2 lost writes, with --max-lost 1.',
  ]);
});

test('writes that could not be checked count as lost, and a failed program exceeds a limit', () => {
  const program = programWith({ uncheckedWrites: 3, exitStatus: 7 });
  expect(violations({ maxLost: 0 }, { program })).toEqual([
    'Sentinel vedette: 3 writes may be lost, with --max-lost 0.',
    'Sentinel vedette: the program exited with status 7.',
  ]);
});

test('a reply that was under way at the fault is no recovery of a program', () => {
  const operations = writesAround(Infinity)
    .slice(0, 100)
    .map((write) => ({ ...write, endMs: write.endMs + 20 }));
  const changes = { operations, program: programWith({ exitStatus: 0 }, FAULT_MS + 30) };
  expect(violations({ maxPause: 60_000 }, changes)).toEqual([expect.stringContaining('never resumed')]);
});

test('the time in which a program hangs until its end is a pause', () => {
  expect(analyse(observationOf('sentinel', { program: programWith({}, 9000) })).windowMs).toBe(5009);
});
