/** What holds for all pages of the manual: links and anchors exist, and facts that stand in several places agree. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { commentOf, headlineOf, summaryOf, tableOf, withComment } from '../../scripts/failover-figures.mjs';
import { analyse } from '../../src/tool/compare/analysis.js';
import { columnOf, observationOf, resultsOf, writesAround } from '../support/comparison.js';
import { ROOT } from '../support/documentation.js';

const PAGES = ['', 'docs'].flatMap((folder) =>
  readdirSync(join(ROOT, folder))
    .filter((name) => name.endsWith('.md'))
    .map((name) => join(folder, name)),
);
const PICTURE = 'docs/images/compare.png';

const textOf = (page: string): string => readFileSync(join(ROOT, page), 'utf8');
const withoutCodeBlocks = (text: string): string => text.replaceAll(/^ *```.*?^ *```$/gms, '');

/** The targets of links and pictures, except those on other sites. */
function linksIn(text: string): string[] {
  const prose = withoutCodeBlocks(text).replaceAll(/`[^`]*`/g, 'code');
  const targets = [...prose.matchAll(/\]\(([^)\s]*)[^)]*\)|^\[[^\]]+\]: +(\S+)/gm)];
  return targets
    .map(([, inline, defined]) => inline ?? defined!)
    .filter((target) => !/^[a-z]+:/.test(target));
}

/** The anchors that GitHub makes of the headings. A repeated heading gets a number. */
function anchorsIn(text: string): string[] {
  const names = [...withoutCodeBlocks(text).matchAll(/^#+ +(.*)$/gm)].map(([, heading]) =>
    heading!
      .replaceAll(/\]\([^)]*\)/g, '')
      .toLowerCase()
      .replaceAll(/[^\p{L}\p{N} _-]/gu, '')
      .replaceAll(' ', '-'),
  );
  return names.map((name, index) => {
    const earlier = names.slice(0, index).filter((other) => other === name).length;
    return earlier === 0 ? name : `${name}-${earlier}`;
  });
}

function brokenLinks(page: string, text: string): string[] {
  return linksIn(text).filter((link) => {
    const [file = '', anchor] = link.split('#');
    const target = file === '' ? page : join(dirname(page), file);
    if (!existsSync(join(ROOT, target))) return true;
    return anchor !== undefined && !anchorsIn(file === '' ? text : textOf(target)).includes(anchor);
  });
}

describe('links', () => {
  test.each(PAGES)('of %s lead to files and headings that exist', (page) => {
    expect(brokenLinks(page, textOf(page))).toEqual([]);
  });

  test('that lead nowhere are found', () => {
    const text =
      '# A `b`, c\n# A `b`, c\n[1](#a-b-c-1) [2](#a-b-c-2) [`3`](cli.md#tls) [4](cli.md#none) [![5](none.png)](tls.md)';
    expect(brokenLinks('docs/tls.md', text)).toEqual(['#a-b-c-2', 'cli.md#none', 'none.png']);
  });

  test('of the README lead to every page', () => {
    const linked = linksIn(textOf('README.md'));
    expect(PAGES.filter((page) => !linked.includes(page))).toEqual(['README.md']);
  });
});

test('only the README explains when `npx` comes before a command', () => {
  expect(PAGES.filter((page) => textOf(page).includes('`npx`'))).toEqual(['README.md']);
});

describe('the failover times', () => {
  const figuresOf = (page: string): string =>
    textOf(page)
      .split(/<!-- \/?figures -->/)[1]!
      .trim();

  test('of the README and of its picture are those of the page (`node scripts/front-page.mjs figures` writes all)', () => {
    const table = figuresOf('docs/sentinel-vs-cluster.md');
    expect(figuresOf('README.md')).toBe(summaryOf(table));
    expect(commentOf(readFileSync(join(ROOT, PICTURE)))).toBe(headlineOf(table));
  });

  test('of a new run reach the page, the README and the picture', () => {
    const column = (mode: 'sentinel' | 'cluster', resumedMs: number, electionDelay?: 'fast') => {
      const trial = {
        ...analyse(observationOf(mode, { operations: writesAround(2030) })),
        windowMs: resumedMs,
      };
      return columnOf(mode, [trial, trial], 'kill', null, electionDelay);
    };
    const stock = [column('sentinel', 4000), column('cluster', 5000)].map((each) => ({
      ...each,
      engine: 'stock' as const,
      version: '7.0.1',
    }));
    const results = resultsOf([
      column('sentinel', 1000),
      column('cluster', 2000),
      column('cluster', 3000, 'fast'),
      ...stock,
    ]);
    const table = tableOf({ ...results, settings: { ...results.settings, trials: 2 } });
    expect(summaryOf(table)).toContain(
      '| Vedette | 1000 ms | 2000 ms | 3000 ms |\n| Redis 7.0.1 | 4000 ms | 5000 ms |',
    );
    expect(commentOf(withComment(readFileSync(join(ROOT, PICTURE)), headlineOf(table)))).toContain(
      '| 5000 (5000) |',
    );
    expect(() => tableOf({ ...results, columns: stock })).toThrow(
      'The results lack kills of sentinel vedette',
    );
  });
});
