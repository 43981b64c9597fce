import { expect, test } from 'vitest';
import {
  isPrintedVerbatim,
  isSensitive,
  readSubscriptionMessage,
  subscribingCommand,
} from '../../../../src/apps/vedette-cli/command-kinds.js';

test.each([
  [['AUTH', 'x'], true],
  [['acl', 'SetUser', 'me', '>x'], true],
  [['ACL', 'LIST'], false],
  [['CONFIG', 'SET', 'maxmemory', '1', 'requirepass', 'x'], true],
  [['CONFIG', 'SET', 'maxmemory', '1'], false],
  [['HELLO', '3', 'AUTH', 'me', 'x'], true],
  [['HELLO', '3'], false],
  [['CONFIG', 'SET', 'hash-seed', 'x'], true],
  [['CONFIG', 'SET', 'requirepass=x'], true],
  [['SENTINEL', 'CONFIG', 'SET', 'primaryauth', 'x'], true],
  [['MIGRATE', 'host', '1', '', '0', '1', 'AUTH2', 'me', 'x'], true],
  [['SENTINEL', 'SET', 'mymaster', 'auth-pass', 'x'], true],
  [['CONFIG', 'SET', 'PrimaryAuth', 'x'], true],
  [['CONFIG', 'SET', 'primaryuser', 'x'], true],
  [['CONFIG', 'SET', 'tls-key-file-pass', 'x'], true],
  [['CONFIG', 'SET', 'tls-client-key-file-pass', 'x'], true],
  [['CONFIG', 'GET', 'requirepass'], false],
  [['SENTINEL', 'CONFIG', 'SET', 'sentinel-pass', 'x'], true],
  [['SENTINEL', 'SET', 'mymaster', 'auth-user', 'x'], true],
  [['ACL', 'DRYRUN', 'me', 'AUTH', 'x'], true],
  [['ACL', 'DRYRUN', 'me', 'GET', 'x'], false],
  [['COMMAND', 'GETKEYS', 'MIGRATE', 'host', '1', 'k', '0', '1', 'AUTH', 'x'], true],
  [['SET', 'auth', 'x'], false],
])('whether %j contains a password is %s', (args, expected) => {
  expect(isSensitive(args)).toBe(expected);
});

test('commands with readable text as their reply are recognized in any case', () => {
  expect(isPrintedVerbatim(['Info', 'server'])).toBe(true);
  expect(isPrintedVerbatim(['client', 'LIST'])).toBe(true);
  expect(isPrintedVerbatim(['client', 'id'])).toBe(false);
});

test('subscription messages are recognized by their format', () => {
  expect(subscribingCommand('PSUBSCRIBE')).toBe('psubscribe');
  expect(subscribingCommand('PUBLISH')).toBeNull();
  const items = (kind: string, last: string) => [
    { type: 'bulk', text: kind } as const,
    { type: 'bulk', text: 'channel' } as const,
    { type: 'integer', digits: last } as const,
  ];
  expect(readSubscriptionMessage({ type: 'array', items: items('subscribe', '2') })).toEqual({
    kind: 'subscribe',
    count: 2,
    isShard: false,
  });
  expect(readSubscriptionMessage({ type: 'push', items: items('sunsubscribe', '0') })).toEqual({
    kind: 'sunsubscribe',
    count: 0,
    isShard: true,
  });
  expect(readSubscriptionMessage({ type: 'array', items: items('something', '0') })).toBeNull();
  expect(readSubscriptionMessage({ type: 'simple', text: 'OK' })).toBeNull();
});
