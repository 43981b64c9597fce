/** The errors that end a start repeat the user's words, but no password among them. */
import { expect, test } from 'vitest';
import { DIRECTIVES } from '../../../../src/base/config/directives/index.js';
import { ConfigFileError, ConfigFileUnreadable } from '../../../../src/base/config/errors.js';

test.each([
  ['maxmemory lots', 'maxmemory lots'],
  ['daemonize', 'daemonize'],
  ['replicaof "redis://:hidden@a"', 'replicaof "redis://***@a"'],
  ['replicaof host 6379 hidden', 'replicaof ***'],
  ['port "7000" "-a" "hidden"', 'port ***'],
  ['port 7000 requirepass hidden', 'port ***'],
  ['user app on hidden +nonsense', 'user app ***'],
  ['user "app" "on" "#hidden"', 'user "app" ***'],
  ['user app>hidden on', 'user ***'],
  ['requirepass "hidden', 'requirepass ***'],
  ['requirepas hidden', 'requirepas ***'],
  ['requirepass=hidden', 'requirepass ***'],
  ['requirepass:hidden', '***'],
  ['hidden', '***'],
  ['h1dden==', '***'],
  ['primaryauth hidden words', 'primaryauth ***'],
  ['rename-command CONFIG hidden', 'rename-command CONFIG ***'],
  ['loadmodule search.so key hidden', 'loadmodule ***'],
  ['sentinel auth-pas mymaster hidden', 'sentinel auth-pas ***'],
  ['sentinel "sentinel-pass" "hidden" "words"', 'sentinel "sentinel-pass" ***'],
])('the line %s is shown as %s', (text, shown) => {
  expect(new ConfigFileError('wrong', { text, lineNumber: 1, includedFrom: null }).report()).toContain(
    `>>> '${shown}'`,
  );
});

test('the value of no secret directive is shown', () => {
  const names = Object.entries(DIRECTIVES).flatMap(([name, { sensitive }]) => (sensitive ? name : []));
  const reportOf = (name: string): string =>
    new ConfigFileError('wrong', { text: `${name} hidden`, lineNumber: 1, includedFrom: null }).report();
  expect(names.filter((name) => reportOf(name).includes('hidden'))).toEqual([]);
});

test('a URL in the place of a file is shown without its login', () => {
  expect(new ConfigFileUnreadable('/srv/redis:/:hidden@a', 'missing').message).toContain(
    "'/srv/redis:/***@a'",
  );
});
