/** The progress line of `vedette compare`. */
import { describe, expect, test } from 'vitest';
import { Progress } from '../../../../../src/apps/vedette/compare/progress.js';
import { VirtualWorld } from '../../../../../src/base/platform/virtual/index.js';
import { ScriptedTerminal } from '../../../../support/scripted-terminal.js';

function createProgress(isTerminal: boolean) {
  const world = new VirtualWorld({ seed: 1 });
  const terminal = new ScriptedTerminal(isTerminal);
  const progress = new Progress(terminal, world.createProcess('compare'), 2, 10_000);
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
    progress.begin(0, 'one');
    world.advance(10_000);
    expect(drawn().map((line) => line.split('  ')[1])).toEqual(
      Array.from({ length: 11 }, (_, second) => `0:${20 - second} left`),
    );
    progress.begin(1, 'two');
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
    progress.begin(0, 'one');
    progress.end();
    expect(terminal.errors).toMatch(/\r\x1b\[K$/);
    expect(world.pendingEventCount).toBe(0);
  });
});

test('without a terminal each part prints a line when it begins, with the pace so far', () => {
  const { world, progress, drawn } = createProgress(false);
  progress.begin(0, 'one');
  world.advance(15_000);
  progress.begin(1, 'two');
  world.advance(10_000);
  progress.end();
  expect(drawn()).toEqual([
    '[........................] 0/2  0:20 left  one',
    '[############............] 1/2  0:15 left  two',
  ]);
});
