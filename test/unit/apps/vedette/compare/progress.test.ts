/** The progress line of `vedette compare`. */
import { describe, expect, test } from 'vitest';
import { Progress, progressLine } from '../../../../../src/apps/vedette/compare/progress.js';
import { VirtualWorld } from '../../../../../src/base/platform/virtual/index.js';
import { ScriptedTerminal } from '../../../../support/scripted-terminal.js';

describe('the line', () => {
  const expectedMs = [20_000, 10_000, 20_000, 10_000];
  const first = { expectedMs, done: 0, doneMs: 0, description: 'trial 1' };
  /** The first part took 50 % longer than expected. */
  const second = { expectedMs, done: 1, doneMs: 30_000, description: 'trial 2' };

  test('shows the expected duration from the start', () => {
    expect(progressLine({ ...first, currentMs: 0 })).toBe(
      '[........................] 0/4  1:00 left  trial 1',
    );
    expect(progressLine({ ...first, currentMs: 5000 })).toBe(
      '[##......................] 0/4  0:55 left  trial 1',
    );
  });

  test('corrects the estimate by the finished parts, and advances within a part', () => {
    expect(progressLine({ ...second, currentMs: 0 })).toBe(
      '[########................] 1/4  1:00 left  trial 2',
    );
    expect(progressLine({ ...second, currentMs: 7500 })).toBe(
      '[##########..............] 1/4  0:53 left  trial 2',
    );
  });

  test('stops advancing in a part that takes longer than expected', () => {
    expect(progressLine({ ...second, currentMs: 45_000 })).toBe(
      '[############............] 1/4  0:45 left  trial 2',
    );
  });
});

function createProgress(isTerminal: boolean) {
  const world = new VirtualWorld({ seed: 1 });
  const terminal = new ScriptedTerminal(isTerminal);
  const progress = new Progress(terminal, world.createProcess('compare'), [10_000, 10_000]);
  /** The lines that were printed since the last call. */
  const drawn = (): string[] => {
    const lines = terminal.errors.split(/\r\x1b\[K|\n/).filter((line) => line !== '');
    terminal.errors = '';
    return lines;
  };
  return { world, terminal, progress, drawn };
}

describe('on a terminal', () => {
  test('the line is redrawn every second while a part runs', () => {
    const { world, progress, drawn } = createProgress(true);
    progress.begin('one');
    world.advance(10_000);
    expect(drawn().map((line) => line.split('  ')[1])).toEqual(
      Array.from({ length: 11 }, (_, second) => `0:${20 - second} left`),
    );
    progress.finish();
    world.advance(5000);
    expect(drawn()).toEqual([]);
    progress.begin('two');
    world.advance(3000);
    expect(drawn()).toEqual([
      '[############............] 1/2  0:10 left  two',
      '[#############...........] 1/2  0:09 left  two',
      '[##############..........] 1/2  0:08 left  two',
      '[###############.........] 1/2  0:07 left  two',
    ]);
    progress.end();
  });

  test('the end removes the line and leaves no timer', () => {
    const { world, terminal, progress } = createProgress(true);
    progress.begin('one');
    progress.end();
    expect(terminal.errors).toMatch(/\r\x1b\[K$/);
    expect(world.pendingEventCount).toBe(0);
  });
});

test('without a terminal each part prints a line when it begins', () => {
  const { world, progress, drawn } = createProgress(false);
  progress.begin('one');
  world.advance(10_000);
  progress.finish();
  progress.begin('two');
  world.advance(10_000);
  progress.end();
  expect(drawn()).toEqual([
    '[........................] 0/2  0:20 left  one',
    '[############............] 1/2  0:10 left  two',
  ]);
});
