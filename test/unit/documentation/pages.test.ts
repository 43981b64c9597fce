/** Tests run everything that README.md and docs/ show, and the links of the pages lead to existing files. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { DIRECTIVES } from '../../../src/config/directives/index.js';
import { codeBlocks, ROOT } from '../../support/documentation.js';

const PAGES = [
  'README.md',
  ...readdirSync(join(ROOT, 'docs'))
    .filter(isPage)
    .map((name) => `docs/${name}`),
];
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
const scripts = Object.keys(
  (JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')) as { scripts: object }).scripts,
);

function isPage(name: string): boolean {
  return name.endsWith('.md');
}

function read(page: string): string {
  return readFileSync(join(ROOT, page), 'utf8');
}

describe.each(PAGES)('%s', (page) => {
  const blocks = codeBlocks(page);
  const itsTests = TESTS.filter((text) => text.includes(`'${page}'`));

  test('marks the language of every code block', () => {
    expect(new Set(['sh', 'js', 'conf', 'text', ...blocks.map(({ language }) => language)]).size).toBe(4);
    expect(read(page).replace(/^ *```.*?^ *```$/gms, '')).not.toMatch(/\n\n {4}\S/);
  });

  test('shows only commands that a test runs', () => {
    const hasCommands = blocks.some(({ language }) => language === 'sh');
    expect(hasCommands && !itsTests.some((text) => /shellBlocks|codeBlocks/.test(text))).toBe(false);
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
      if (name === 'sentinel') expect(read('conf/sentinel.conf')).toContain(`sentinel ${option}`);
      else expect(Object.keys(DIRECTIVES)).toContain(name);
    }
  });

  test('names only environment variables that exist', () => {
    for (const [name] of read(page).matchAll(/VEDETTE_[A-Z_]+/g)) expect(SOURCES).toContain(name);
  });

  test('names only npm scripts and files that exist', () => {
    for (const [, name] of read(page).matchAll(/npm run ([a-z:-]+)/g)) expect(scripts).toContain(name);
    for (const [, path] of read(page).matchAll(
      /\]\(([^)#:]+)(?:#[^)]*)?\)|node ((?:test|scripts)\/\S+\.mjs)/g,
    )) {
      if (path !== undefined) expect(existsSync(join(ROOT, dirname(page), path)), path).toBe(true);
    }
  });
});

test('README.md links every page', () => {
  for (const page of PAGES.slice(1)) expect(read('README.md')).toContain(`(${page})`);
});
