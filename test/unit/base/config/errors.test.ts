/** The errors that end a start repeat the user's words, but no password among them. */
import { expect, test } from 'vitest';
import { DIRECTIVES } from '../../../../src/base/config/directives/index.js';
import { ConfigFileError, ConfigFileUnreadable } from '../../../../src/base/config/errors.js';

test.each([
  ['replicaof "redis://:hidden@a"', 'replicaof "redis://***@a"'],
  ['port "7000" "-a" "hidden"', 'port "7000" "-a" ***'],
  ['user app on >hidden words +nonsense', 'user app on >***'],
  ['user "app" "on" "#hidden" "+nonsense"', 'user "app" "on" "#***'],
  ['user app ~tag:#1 +nonsense', 'user app ~tag:#1 +nonsense'],
  ['requirepass "hidden', 'requirepass ***'],
  ['primaryauth hidden words', 'primaryauth ***'],
  ['sentinel auth-pass unknown hidden', 'sentinel auth-pass ***'],
  ['sentinel "sentinel-pass" "hidden" "words"', 'sentinel "sentinel-pass" ***'],
  ['sentinel auth-pass-file mymaster /missing', 'sentinel auth-pass-file mymaster /missing'],
])('the line %s is shown as %s', (text, shown) => {
  expect(new ConfigFileError('wrong', { text, lineNumber: 1, includedFrom: null }).report()).toContain(
    `>>> '${shown}'`,
  );
});

test('the value of no secret directive is shown', () => {
  const names = Object.entries(DIRECTIVES).flatMap(([name, { sensitive }]) => (sensitive ? name : []));
  const reportOf = (name: string): string =>
    new ConfigFileError('wrong', { text: `${name} hidden`, lineNumber: 1, includedFrom: null }).report();
  expect(names.filter((name) => reportOf(name).includes('hidden'))).toEqual(['masteruser']);
});

test('a URL in the place of a file is shown without its login', () => {
  expect(new ConfigFileUnreadable('/srv/redis:/:hidden@a', 'missing').message).toContain(
    "'/srv/redis:/***@a'",
  );
});
