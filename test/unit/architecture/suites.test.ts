/** The table of the suites fits the files, and `.ci/run` notices a change of a part's own files. */
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import {
  changedParts,
  checkoutDigest,
  digestOf,
  pendingSuites,
  RECORD,
  RECORDED_PARTS,
  recordReleaseRun,
  recordRun,
} from '../../../scripts/passed-parts.mjs';
import { PARTS, ROOT, staleNames, suiteOf, SUITES } from '../../../scripts/suites.mjs';
import { textOf } from '../../support/documentation.js';

test('each name in the table fits a file', () => {
  expect(staleNames()).toEqual([]);
  const exists = (start: string): boolean => {
    const folder = join(ROOT, dirname(start));
    return existsSync(folder) && readdirSync(folder).some((name) => name.startsWith(basename(start)));
  };
  expect(Object.values(PARTS).flatMap(({ guards }) => guards.filter((start) => !exists(start)))).toEqual([]);
});

test('a new file runs for each change unless the table says otherwise', () => {
  const paths = ['unit/resp/new', 'integration/new', 'differential/new', 'simulation/mutations/new'];
  const suites = paths.map((path) => suiteOf(`test/${path}.test.ts`));
  expect(suites).toEqual(['short', 'change', 'change', 'mutations']);
});

test('CONTRIBUTING.md names each part', () => {
  const page = textOf('CONTRIBUTING.md');
  expect(Object.keys(PARTS).filter((part) => !page.includes(`| \`${part}\` |`))).toEqual([]);
});

describe('after all parts have passed', () => {
  /** A small checkout. `write` changes one of its files. */
  function checkout() {
    const root = mkdtempSync(join(tmpdir(), 'vedette-checkout-'));
    onTestFinished(() => rmSync(root, { recursive: true }));
    const write = (path: string, text = 'changed'): void => {
      mkdirSync(dirname(join(root, path)), { recursive: true });
      writeFileSync(join(root, path), text);
    };
    execFileSync('git', ['init', '--quiet'], { cwd: root });
    write('.gitignore', '*.log\n');
    write('test/integration/operating-guide.test.ts', "const PAGE = 'docs/operating.md#replace-a-disk';");
    write('docs/operating.md', 'first');
    write('test/integration/windows.test.ts', "export * from '../support/own.js';");
    write('test/support/own.ts', "export * from './inner.js'; export * from './common.js';");
    write('test/unit/base/resp/some.test.ts', "export * from '../../../support/common.js';");
    for (const name of ['inner', 'common']) write(`test/support/${name}.ts`, 'first');
    execFileSync('git', ['add', '.'], { cwd: root });
    expect(changedParts(root)).toEqual(RECORDED_PARTS);
    for (const part of RECORDED_PARTS) recordRun(part, digestOf(part, root), root);
    return { root, write };
  }

  test('a part has changed with a test, a page that a test names, or a source that it guards', () => {
    const { root, write } = checkout();
    for (const path of ['src/base/resp/new.ts', 'docs/limits.md', 'test/simulator/checkers/ignored.log'])
      write(path);
    expect(changedParts(root)).toEqual([]);
    write('test/simulation/mutations/new.test.ts');
    expect(changedParts(root)).toEqual(['mutations']);
    rmSync(join(root, 'docs/operating.md'));
    write('src/member/new.ts');
    expect(changedParts(root).sort()).toEqual(['guides', 'members', 'mutations', 'simulations', 'upgrades']);
  });

  test.each([
    'proxy',
    'cluster',
    'sentinel',
    'instance/sessions',
    'engine/persistence/aof',
    'replication/replica',
    'engine/server',
  ])('a change in src/%s runs the mutations, the seeds and the upgrades', (directory) => {
    const { root, write } = checkout();
    write(`src/${directory}/new.ts`);
    expect(changedParts(root)).toEqual(['mutations', 'simulations', 'upgrades']);
  });

  test('a release needs every suite on its exact source', () => {
    const { root, write } = checkout();
    expect(pendingSuites(root)).toEqual(SUITES);
    for (const suite of SUITES) recordReleaseRun(suite, checkoutDigest(root), true, root);
    expect(pendingSuites(root)).toEqual([]);
    recordReleaseRun('wine', checkoutDigest(root), false, root);
    expect(pendingSuites(root)).toEqual(['wine']);
    write('src/base/resp/new.ts');
    recordReleaseRun('wine', checkoutDigest(root), true, root);
    expect(pendingSuites(root)).toEqual(SUITES.filter((suite) => suite !== 'wine'));
  });

  test('a helper belongs to a part unless a test of each change uses it', () => {
    const { root, write } = checkout();
    write('test/support/common.ts');
    expect(changedParts(root)).toEqual([]);
    write('test/support/inner.ts');
    expect(changedParts(root)).toEqual(['wine']);
  });

  test('a part that has failed runs again, and a damaged record is named', () => {
    const { root, write } = checkout();
    recordRun('wine', null, root);
    expect(changedParts(root)).toEqual(['wine']);
    write(RECORD, '<<<<<<< ours');
    expect(() => changedParts(root)).toThrow(`${RECORD} is damaged`);
  });
});
