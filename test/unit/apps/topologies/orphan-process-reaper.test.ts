import { expect, test } from 'vitest';
import { OrphanProcessReaper } from '../../../../src/apps/topologies/orphan-process-reaper.js';
import type { ChildProcess, Processes } from '../../../../src/base/platform/platform.js';

interface ScriptedShell {
  readonly child: ChildProcess;
  readonly args: readonly string[];
  input: string;
  isEnded: boolean;
  end: () => void;
}

/** Replaces the shells that the guard starts, and records the input of each. */
function scriptedShells(directory: string | null = null) {
  const shells: ScriptedShell[] = [];
  const spawn: Processes['spawn'] = (_path, args, options, onExit) => {
    expect(options).toMatchObject({ detached: true, openInput: true });
    const child: ChildProcess = {
      pid: 1,
      kill: () => undefined,
      write: (text) => (shell.input += text),
      endInput: () => (shell.isEnded = true),
      unref: () => undefined,
    };
    const shell: ScriptedShell = {
      child,
      args,
      input: '',
      isEnded: false,
      end: () => onExit(null, { code: 0, signal: null }),
    };
    shells.push(shell);
    return child;
  };
  return { shells, guard: new OrphanProcessReaper({ spawn }, directory) };
}

test('one shell guards all processes, gets the id of each ended one, and ends when the guard is closed', () => {
  const { shells, guard } = scriptedShells('/tmp/some place');
  expect(shells).toHaveLength(0);
  expect(guard.options.announcedTo).toBe(shells[0]!.child);
  expect(guard.options.announcedTo).toBe(shells[0]!.child);
  guard.ended(10);
  expect(shells).toHaveLength(1);
  expect(shells[0]!.input).toBe('ended 10\n');
  expect(shells[0]!.args.at(-1)).toBe('/tmp/some place');
  guard.close();
  expect(shells[0]!.isEnded).toBe(true);
});

test('a process that is started after the guard was closed gets a new shell', () => {
  const { shells, guard } = scriptedShells();
  expect(guard.options.announcedTo).toBe(shells[0]!.child);
  guard.close();
  expect(guard.options.announcedTo).toBe(shells[1]!.child);
  shells[0]!.end();
  guard.ended(12);
  expect(shells.map(({ input }) => input)).toEqual(['', 'ended 12\n']);
});
