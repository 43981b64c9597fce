/** The errors that end a start repeat the user's words, but no password among them. */
import { expect, test } from 'vitest';
import { ConfigFileError, ConfigFileUnreadable } from '../../../../src/base/config/errors.js';

test.each([
  ['replicaof "redis://:hidden@a"', 'replicaof "redis://***@a"'],
  ['port "7000" "-a" "hidden"', 'port "7000" "-a" ***'],
])('the line %s is shown as %s', (text, shown) => {
  expect(new ConfigFileError('wrong', { text, lineNumber: 1, includedFrom: null }).report()).toContain(
    `>>> '${shown}'`,
  );
});

test('a URL in the place of a file is shown without its login', () => {
  expect(new ConfigFileUnreadable('/srv/redis:/:hidden@a', 'missing').message).toContain(
    "'/srv/redis:/***@a'",
  );
});
