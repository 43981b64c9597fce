/** A mutation runs only before a release, so the compiler must see everything that it patches (test/simulation/mutations/patch.ts). */
import { expect, test } from 'vitest';
import { TEST_FILES } from '../../runner/suites.ts';
import { textOf } from '../../support/documentation.js';

const UNCHECKED = /\bas (never|unknown)\b|\bReflect\.|\bObject\.assign\(this\b|\bvi\.mock\('/g;

test('no mutation hides a name from the compiler', () => {
  const mutations = TEST_FILES.filter((path) => path.startsWith('test/simulation/mutations/'));
  expect(mutations).not.toEqual([]);
  expect(
    mutations.flatMap(
      (path) =>
        textOf(path)
          .match(UNCHECKED)
          ?.map((found) => `${path}: ${found}`) ?? [],
    ),
  ).toEqual([]);
});
