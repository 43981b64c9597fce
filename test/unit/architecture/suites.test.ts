/** The table of the suites fits the files, and the gate leaves out only what CONTRIBUTING.md says. */
import { expect, test } from 'vitest';
import { GATE, NARROWED_PARTS, PARTS, staleNames, suiteOf, TEST_FILES } from '../../runner/suites.ts';
import { textOf } from '../../support/documentation.js';

test('each name in the table fits a file', () => {
  expect(staleNames()).toEqual([]);
});

test('a new file is in the gate unless the table says otherwise', () => {
  const names = ['unit/resp/new', 'unit/member/new', 'integration/new', 'simulation/mutations/new'];
  const paths = names.map((name) => `test/${name}.test.ts`);
  expect(paths.map(suiteOf)).toEqual(['short', 'change', 'change', 'mutations']);
});

test('the gate has the models, the released files, and all units but those of the parts `members` and `properties`', () => {
  const required = TEST_FILES.filter((path) => /^test\/(unit|compatibility|simulation\/model)\//.test(path));
  expect(
    required.filter(
      (path) => ![...GATE, ...Object.keys(NARROWED_PARTS), 'members', 'properties'].includes(suiteOf(path)),
    ),
  ).toEqual([]);
});

test('CONTRIBUTING.md names each part', () => {
  const page = textOf('CONTRIBUTING.md');
  expect(Object.keys(PARTS).filter((part) => !page.includes(`| \`${part}\` |`))).toEqual([]);
});
