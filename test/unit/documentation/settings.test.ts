/** docs/reference/settings.md is current, and has each name that Vedette adds to those of Redis and Valkey. */
import { expect, test } from 'vitest';
import { namesInCode } from '../../../scripts/reference/names.ts';
import { mismatchesOf, settingsPage } from '../../../scripts/reference/settings-page.ts';
import { textOf } from '../../support/documentation.js';

const names = namesInCode();

test('the page is the one that `npm run docs` writes', () => {
  expect(textOf('docs/reference/settings.md')).toBe(settingsPage());
});

test('each own directive, error code, event and INFO field has a line, and each line is about one', () => {
  expect(mismatchesOf(names)).toEqual([]);
});

test.each(Object.keys(names) as (keyof typeof names)[])('a new name among the %s needs a line', (kind) => {
  const mismatches = mismatchesOf({ ...names, [kind]: [...names[kind], 'novel'] });
  expect(mismatches).toContainEqual(expect.stringContaining(`novel needs a line under ${kind}`));
});

test('the line of a removed name is reported', () => {
  const errors = names.errors.filter((name) => name !== 'NOTSAFE');
  expect(mismatchesOf({ ...names, errors })).toContainEqual(expect.stringMatching(/^NOTSAFE has a line/));
});

test.each(['durable-wish', 'memory-limit-floor', 'durable_is_joining', 'NOSESSION'])(
  'the page omits the internal name %s',
  (name) => expect(settingsPage()).not.toContain(name),
);
