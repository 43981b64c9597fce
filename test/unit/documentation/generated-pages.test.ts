/** The references of commands, metrics and alerts are current. Searches that share no code with their generators find nothing missing. */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { INTERNAL_NAMES } from '../../../scripts/reference/command-lines.ts';
import { commandsPage } from '../../../scripts/reference/commands-page.ts';
import { metricsPage } from '../../../scripts/reference/metrics-page.ts';
import { ROOT, textOf } from '../../support/documentation.js';

const COMMANDS = textOf('docs/reference/commands.md');
const METRICS = textOf('docs/reference/metrics.md');

function sourcesIn(...directories: string[]): string {
  return directories
    .flatMap((directory) =>
      readdirSync(join(ROOT, directory), { recursive: true, encoding: 'utf8' }).map((name) =>
        join(directory, name),
      ),
    )
    .filter((path) => path.endsWith('.ts'))
    .map(textOf)
    .join('\n');
}

/** The matches of a pattern in a text that the page lacks as whole words. */
function missing(text: string, pattern: RegExp, page: string): string[] {
  const names = [...new Set(text.match(pattern))];
  expect(names.length).toBeGreaterThan(10);
  const words = new Set(page.match(/[\w-]+/g));
  return names.filter((name) => !words.has(name));
}

test('the pages are those that `npm run docs` writes', async () => {
  expect(COMMANDS).toBe(await commandsPage());
  expect(METRICS).toBe(metricsPage());
});

test('each flag that a program declares is in the reference', () => {
  const declared = /(?<=(?:Option|option)\(\s*'(?:-\w, )?)--[a-z-]+/g;
  expect(missing(sourcesIn('src/apps/vedette'), declared, COMMANDS)).toEqual([]);
  const parsed = /(?<=')--[a-z][a-z-]+(?=')/g;
  const absent = missing(sourcesIn('src/apps/vedette-cli', 'src/operations/check'), parsed, COMMANDS);
  // The Lua debugger is refused.
  expect(absent.filter((flag) => !flag.startsWith('--ldb'))).toEqual([]);
});

test('each environment variable is in the reference', () => {
  // `vedette serve` only refuses this one.
  const refused = 'VEDETTE_REPLICATE_FROM';
  const pages = [COMMANDS, textOf('docs/reference/library.md#variables'), refused, ...INTERNAL_NAMES].join(
    ' ',
  );
  expect(missing(sourcesIn('src'), /\b(?:VEDETTE|REDISCLI)_[A-Z0-9_]*[A-Z]\b/g, pages)).toEqual([]);
});

test('each alert, and each metric that the alerts and the dashboard use, is in the reference', () => {
  const rules = textOf('conf/alerts.yml');
  expect(missing(rules, /(?<=alert: )\w+/g, METRICS)).toEqual([]);
  const users = (rules + textOf('conf/grafana-dashboard.json')).replaceAll(/_(bucket|sum|count)\b/g, '');
  expect(missing(users, /\b(?:vedette|redis)_\w+/g, METRICS)).toEqual([]);
});

test('each code of a finding is in the reference', () => {
  const [codes] = /FINDING_CODES = [^;]*/.exec(textOf('src/operations/monitoring/model/status.ts'))!;
  expect(missing(codes, /(?<=')[a-z-]+(?=')/g, textOf('docs/reference/metrics.md#finding-codes'))).toEqual(
    [],
  );
});
