/** Runs the documented commands of `vedette compare`, shortened to one trial. */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect } from 'vitest';
import { parseResults } from '../../src/apps/vedette/compare/results-file.js';
import type { CompareResults } from '../../src/apps/vedette/compare/results.js';
import { runVedette } from '../../src/apps/vedette/program.js';
import { platformInOneSession } from '../support/one-session.js';
import { needsEngines } from '../support/programs.js';
import { ScriptedTerminal } from '../support/scripted-terminal.js';

export const platform = platformInOneSession();
export const directory = mkdtempSync(join(tmpdir(), 'vedette-compare-'));

afterAll(() => rmSync(directory, { recursive: true, force: true }));

/** The flags of typical commands. */
export const TYPICAL_FLAGS = [
  '--fault kill --trials 10 --engine vedette,stock --out report.html --json results.json',
  '--from results.json --out report.html',
  '--fault flap --out flap.html',
].map((line) => line.split(' '));

/** With a shorter timeout a busy machine causes failovers of its own, and the tests count them. */
export const DOWN_AFTER_MS = 2000;

/** Runs a typical command with one short trial of each kind and by default with stock servers. */
export async function compareOnce(
  fault: string,
  engine = 'stock',
  ...further: string[]
): Promise<{ results: CompareResults; said: string }> {
  needsEngines(engine);
  const shown = TYPICAL_FLAGS.find((flags) => flags[1] === fault) ?? ['--fault', fault];
  const file = join(directory, `${fault}.json`);
  const terminal = new ScriptedTerminal(false);
  const shorter = ['--trials', '1', '--down-after', String(DOWN_AFTER_MS), '--rate', '200', '--clients', '4'];
  const status = await runVedette(platform, terminal, [
    'compare',
    ...inDirectory(shown),
    ...['--engine', engine, ...shorter, ...further, '--json', file],
  ]);
  expect(terminal.errors).toContain('trial 1');
  expect(status).toBe(0);
  return { results: parseResults(readFileSync(file, 'utf8')), said: terminal.output };
}

/** Places the files of the page's commands into the test's directory. */
export function inDirectory(flags: readonly string[]): string[] {
  return flags.map((word) => (/\.(?:json|html)$/.test(word) ? join(directory, word) : word));
}

/** A trial continues until all clients can write again, which may take long on a busy machine. */
export const TRIALS_LIMIT_MS = 240_000;
