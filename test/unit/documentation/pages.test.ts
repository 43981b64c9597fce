/** Tests run everything that README.md and docs/ show, and the links of the pages lead to files and headings that exist. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { DIRECTIVES } from '../../../src/config/directives/index.js';
import { codeBlocks, headingsIn, ROOT, textOf } from '../../support/documentation.js';

const pagesIn = (folder: string): string[] =>
  readdirSync(join(ROOT, folder))
    .filter((name) => name.endsWith('.md'))
    .map((name) => join(folder, name));
const USER_PAGES = pagesIn('docs');
const INTERNALS = pagesIn('docs/internals');
const ALL_PAGES = [...pagesIn(''), ...USER_PAGES, ...INTERNALS];
const TESTS = readdirSync(join(ROOT, 'test'), { recursive: true, encoding: 'utf8' })
  .filter((name) => name.endsWith('.test.ts') && !name.startsWith('unit'))
  .map((name) => readFileSync(join(ROOT, 'test', name), 'utf8'));
const SOURCES = ['src', 'test']
  .flatMap((folder) =>
    readdirSync(join(ROOT, folder), { recursive: true, encoding: 'utf8' }).map((name) => join(folder, name)),
  )
  .filter((name) => name.endsWith('.ts'))
  .map((name) => readFileSync(join(ROOT, name), 'utf8'))
  .join('\n');
/** Each flag of `vedette serve` is also a variable. */
const SERVE_VARIABLES = [...textOf('src/tool/serve/serve-command.ts').matchAll(/'--([a-z-]+)/g)].map(
  ([, flag]) => `VEDETTE_${flag!.toUpperCase().replaceAll('-', '_')}`,
);
const scripts = Object.keys(
  (JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')) as { scripts: object }).scripts,
);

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
    return (
      anchor !== undefined &&
      !headingsIn(file === '' ? text : textOf(target)).some((heading) => heading.anchor === anchor)
    );
  });
}

describe.each(['README.md', ...USER_PAGES, ...INTERNALS])('%s', (page) => {
  const blocks = codeBlocks(page);
  const itsTests = TESTS.filter((text) => text.includes(`'${page}'`) || text.includes(`'${page}#`));

  test('marks the language of every code block', () => {
    const languages = ['sh', 'js', 'conf', 'text', ...(INTERNALS.includes(page) ? ['ts'] : [])];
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
    const programs = blocks.filter(({ language }) => language === 'js');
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
    for (const [, name] of textOf(page).matchAll(/npm run ([a-z:-]+)/g)) expect(scripts).toContain(name);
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
      '# A `b`, c\n# A `b`, c\n[1](#a-b-c-1) [2](#a-b-c-2) [`3`](security.md#tls) [4](security.md#none) [![5](none.png)](limits.md)';
    expect(brokenLinks('docs/limits.md', text)).toEqual(['#a-b-c-2', 'security.md#none', 'none.png']);
  });

  test.each([
    ['README.md', [...USER_PAGES, 'ARCHITECTURE.md', 'CONTRIBUTING.md']],
    ['ARCHITECTURE.md', INTERNALS],
  ])('of %s lead to each of its pages', (door, pages) => {
    const linked = linksIn(textOf(door)).map((link) => link.split('#')[0]);
    expect(pages.filter((page) => !linked.includes(page))).toEqual([]);
  });
});

test('comments and messages name only pages that exist', () => {
  const samples = ['conf/redis.conf', 'conf/sentinel.conf', 'conf/alerts.yml'].map(textOf);
  const named = new Set([SOURCES, ...samples].join('\n').match(/\bdocs\/[a-z/-]+\.md/g));
  expect([...named].filter((page) => !ALL_PAGES.includes(page))).toEqual([]);
});

test('only the README explains when `npx` comes before a command', () => {
  expect(ALL_PAGES.filter((page) => textOf(page).includes('`npx`'))).toEqual(['README.md']);
});

test('the README repeats the figures of docs/performance.md (`npm run bench:headline -- --write` writes both)', () => {
  const [repeated, measured] = ['README.md', 'docs/performance.md'].map(
    (page) => textOf(page).split(/<!-- \/?figures -->/)[1],
  );
  expect(measured).toContain(' ms |');
  expect(repeated).toBe(measured);
});
