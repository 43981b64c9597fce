/** Tests run everything that README.md and docs/ show, and the links of the pages lead to files and headings that exist. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path/posix';
import { describe, expect, test } from 'vitest';
import { anchorsIn } from '../../../scripts/reference/anchors.ts';
import { PAGES_WITH_FIGURES, withFigures } from '../../../scripts/reference/figures.ts';
import { DIRECTIVES } from '../../../src/base/config/directives/index.js';
import { codeBlocks, ROOT, textOf } from '../../support/documentation.js';

const pagesIn = (folder: string): string[] =>
  readdirSync(join(ROOT, folder))
    .filter((name) => name.endsWith('.md'))
    .map((name) => join(folder, name));
const GUIDES = pagesIn('docs');
const REFERENCE = pagesIn('docs/reference');
const INTERNALS = pagesIn('docs/internals');
const ALL_PAGES = [...pagesIn(''), ...GUIDES, ...REFERENCE, ...INTERNALS];
const TESTED_LANGUAGES = ['js', 'python', 'go', 'ruby', 'yaml'];
const TESTS = readdirSync(join(ROOT, 'test'), { recursive: true, encoding: 'utf8' })
  .filter((name) => /^integration.*\.ts$|^(?!unit).*\.test\.ts$/.test(name))
  .map((name) => readFileSync(join(ROOT, 'test', name), 'utf8'));
const SOURCES = ['src', 'test']
  .flatMap((folder) =>
    readdirSync(join(ROOT, folder), { recursive: true, encoding: 'utf8' }).map((name) => join(folder, name)),
  )
  .filter((name) => name.endsWith('.ts'))
  .map((name) => readFileSync(join(ROOT, name), 'utf8'))
  .join('\n');
/** Each flag of `vedette serve` is also a variable. */
const SERVE_VARIABLES = [...textOf('src/apps/vedette/serve/serve-command.ts').matchAll(/'--([a-z-]+)/g)].map(
  ([, flag]) => `VEDETTE_${flag!.toUpperCase().replaceAll('-', '_')}`,
);
const { version, scripts } = JSON.parse(textOf('package.json')) as { version: string; scripts: object };

const withoutCodeBlocks = (text: string): string => text.replaceAll(/^ *```.*?^ *```$/gms, '');

/** The targets of links and pictures, except those on other sites. */
function linksIn(text: string): string[] {
  const prose = withoutCodeBlocks(text).replaceAll(/`[^`]*`/g, 'code');
  const targets = [...prose.matchAll(/\]\(([^)\s]*)[^)]*\)|^\[[^\]]+\]: +(\S+)/gm)];
  return targets
    .map(([, inline, defined]) => inline ?? defined!)
    .filter((target) => !/^[a-z]+:/.test(target));
}

function brokenLinks(page: string, text: string): string[] {
  return linksIn(text).filter((link) => {
    const [file = '', anchor] = link.split('#');
    const target = file === '' ? page : join(dirname(page), file);
    if (!existsSync(join(ROOT, target))) return true;
    return anchor !== undefined && !anchorsIn(file === '' ? text : textOf(target)).includes(anchor);
  });
}

describe.each(['README.md', ...GUIDES, ...REFERENCE, ...INTERNALS])('%s', (page) => {
  const blocks = codeBlocks(page);
  const itsTests = TESTS.filter((text) => text.includes(`'${page}'`) || text.includes(`'${page}#`));

  test('marks the language of every code block', () => {
    const languages = [
      ...TESTED_LANGUAGES,
      'sh',
      'conf',
      'text',
      ...(INTERNALS.includes(page) ? ['ts'] : []),
    ];
    for (const { language } of blocks) expect(languages).toContain(language);
    expect(textOf(page).replace(/^ *```.*?^ *```$/gms, '')).not.toMatch(/\n\n {4}\S/);
  });

  test('has a test that reads its blocks, if it shows commands', () => {
    const hasCommands = blocks.some(({ language }) => language === 'sh');
    expect(hasCommands && !itsTests.some((text) => /shellBlocks|codeBlocks|shownCommands/.test(text))).toBe(
      false,
    );
  });

  test('shows only programs that a test runs', () => {
    const programs = blocks.filter(({ language }) => TESTED_LANGUAGES.includes(language));
    const unrun = programs.filter(
      ({ name }) => name === null || !itsTests.some((text) => text.includes(`'${name}'`)),
    );
    expect(unrun).toEqual([]);
  });

  test('shows only directives that exist', () => {
    const lines = blocks
      .filter(({ language }) => language === 'conf')
      .flatMap(({ text }) => text.trim().split('\n'));
    for (const line of lines) {
      const [name, option] = line.trim().split(' ');
      if (name === 'sentinel') expect(textOf('conf/sentinel.conf')).toContain(`sentinel ${option}`);
      else expect(Object.keys(DIRECTIVES)).toContain(name);
    }
  });

  test('names only environment variables that exist', () => {
    const names = textOf(page).match(/VEDETTE_[A-Z_]+/g) ?? [];
    expect(names.filter((name) => !SOURCES.includes(name) && !SERVE_VARIABLES.includes(name))).toEqual([]);
  });

  test('names only npm scripts and files that exist', () => {
    for (const [, name] of textOf(page).matchAll(/npm run ([a-z:-]+)/g))
      expect(Object.keys(scripts)).toContain(name);
    for (const [, name] of textOf(page).matchAll(/npm run bench -- ([a-z-]+)/g))
      expect(existsSync(join(ROOT, `test/bench/${name}.mjs`)), name).toBe(true);
    for (const [, path] of textOf(page).matchAll(/node ((?:test|scripts)\/\S+\.mjs)/g))
      expect(existsSync(join(ROOT, path)), path).toBe(true);
  });
});

describe('links', () => {
  test.each(ALL_PAGES)('of %s lead to files and headings that exist', (page) => {
    expect(brokenLinks(page, textOf(page))).toEqual([]);
  });

  test('that lead nowhere are found', () => {
    const text =
      '# A `b`, c\n# A `b`, c\n[1](#a-b-c-1) [2](#a-b-c-2) [`3`](production.md#tls) [4](production.md#none) [![5](none.png)](clients.md)';
    expect(brokenLinks('docs/clients.md', text)).toEqual(['#a-b-c-2', 'production.md#none', 'none.png']);
  });

  test.each([
    ['README.md', [...GUIDES, 'docs/reference/README.md', 'ARCHITECTURE.md', 'CONTRIBUTING.md']],
    ['docs/reference/README.md', REFERENCE],
    ['ARCHITECTURE.md', INTERNALS],
  ])('of %s lead to each of its pages', (door, pages) => {
    const linked = linksIn(textOf(door)).map((link) => join(dirname(door), link.split('#')[0]));
    expect(pages.filter((page) => page !== door && !linked.includes(page))).toEqual([]);
  });
});

test('comments, messages, samples and the chart name only pages and headings that exist', () => {
  const samples = ['conf', 'charts']
    .flatMap((folder) =>
      readdirSync(join(ROOT, folder), { recursive: true, encoding: 'utf8' }).map((name) =>
        join(folder, name),
      ),
    )
    .filter((name) => /\.\w+$/.test(name));
  const text = [SOURCES, ...[...samples, 'compose.yaml'].map(textOf)].join('\n');
  const links = [...new Set(text.match(/\bdocs\/[a-z/-]+\.md(#[\w-]+)?/g))].map((link) => `[page](${link})`);
  expect(brokenLinks('README.md', links.join('\n'))).toEqual([]);
});

test('only the steps of an upgrade name earlier releases', () => {
  const namesEarlier = (page: string): boolean =>
    (textOf(page).match(/(?<![\d.])0\.\d+\.\d+(?!\.?\d)/g) ?? []).some((named) => named !== version);
  const pages = ['README.md', ...GUIDES, ...REFERENCE];
  expect(pages.filter(namesEarlier)).toEqual(['docs/upgrade.md']);
});

test('only the README explains when `npx` comes before a command', () => {
  expect(ALL_PAGES.filter((page) => textOf(page).includes('`npx`'))).toEqual(['README.md']);
});

test.each(PAGES_WITH_FIGURES)('%s has the stored figures (`npm run docs` writes them)', (page) => {
  const text = textOf(page);
  const emptied = text.replaceAll(/(?<=<!-- figures: .*\n)[^]*?(?=<!-- \/figures)/g, '');
  expect(emptied).not.toBe(text);
  expect(withFigures(emptied)).toBe(text);
  expect(emptied).not.toMatch(/\d ms\b/);
});
