/**
 * `vedette compare --from` opens the results of released versions. Each file of results/ is the `--json` of that release, with one trial.
 * The releases between them have the format of the next file.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { renderHtml } from '../../src/apps/vedette/compare/report/html.js';
import { reportOf } from '../../src/apps/vedette/compare/report/report.js';
import { parseResults } from '../../src/apps/vedette/compare/results-file.js';
import type { ColumnResults } from '../../src/apps/vedette/compare/results.js';
import type { Scorecard } from '../../src/apps/vedette/compare/verdict/scorecard.js';
import { createNodePlatform } from '../../src/base/platform/node/index.js';
import { redraw } from '../support/comparison.js';

const DIRECTORY = join(import.meta.dirname, 'results');
const LISTS = ['columns', 'fastColumns', 'variantColumns'] as const;
type Stored = Partial<Record<(typeof LISTS)[number], ColumnResults[]>> & { settings: { command?: string } };

test.each(readdirSync(DIRECTORY))('%s is reported with its figures', async (name) => {
  const text = gunzipSync(readFileSync(join(DIRECTORY, name))).toString();
  const stored = JSON.parse(text) as Stored;
  const flags = ['--verbose', '--json', 'new.json', '--markdown', 'a.md', '--junit', 'a.xml'];
  const { status, output, read } = await redraw(stored, ...flags);
  // The program in the file of 0.6.0 has exited.
  expect(status).toBe(stored.settings.command === undefined ? 0 : 2);

  const written = JSON.parse(read('new.json')) as Stored & { scorecard: Scorecard };
  for (const list of LISTS) expect(written[list]).toMatchObject(stored[list] ?? []);
  const trials = LISTS.flatMap((list) => stored[list] ?? []).map((column) => column.trials[0]);
  expect(written.scorecard.cells.map(({ pauseMs, lostWrites }) => [pauseMs, lostWrites])).toEqual(
    trials.map(({ windowMs, writes }) => [windowMs, writes.lost]),
  );
  for (const { writes } of trials)
    expect(output).toMatch(new RegExp(`^acknowledged writes .* ${writes.acknowledged}\\b`, 'm'));
  const page = renderHtml(createNodePlatform(), reportOf(parseResults(text))).split('<script')[0];
  for (const rendered of [output, read('a.md'), read('a.xml'), page])
    expect(rendered).not.toMatch(/undefined|NaN|(?<!dev\/)null/);
});
