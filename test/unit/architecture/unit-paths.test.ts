/** A unit test is where its source is. */
import { existsSync } from 'node:fs';
import { join, posix } from 'node:path';
import { expect, test } from 'vitest';
import { ROOT, TEST_FILES } from '../../runner/suites.ts';

/** These test the repository, the manual and the tools in test/. */
const WITHOUT_SOURCE = /^(architecture|documentation|bench|simulator)\//;
const names = TEST_FILES.flatMap((path) => /^test\/unit\/(.*)\.test\.ts$/.exec(path)?.[1] ?? []).filter(
  (name) => !WITHOUT_SOURCE.test(name),
);
const isInSource = (path: string): boolean => existsSync(join(ROOT, 'src', path));

test('each directory of unit tests is one of src/', () => {
  expect(names.filter((name) => !isInSource(posix.dirname(name)))).toEqual([]);
});

test('a file MODULE.TOPIC.test.ts has its module', () => {
  expect(names.filter((name) => name.includes('.') && !isInSource(`${name.split('.')[0]}.ts`))).toEqual([]);
});
