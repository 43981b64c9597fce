import { expect, test } from 'vitest';
import { withoutUserData } from '../../../../src/base/log/user-data-redaction.js';

test.each([
  ["Bad ziplist (key 'it's\nmine') (at byte 9)", 'Bad ziplist (key *redacted*) (at byte 9)'],
  ['RDB has duplicated key "a\\"b" in DB 0', 'RDB has duplicated key *redacted* in DB 0'],
  [
    "unknown command 'X', with args beginning with: 'card' '1' ",
    "unknown command 'X', with args beginning with: *redacted*",
  ],
  ['rdbLoadObject skipping empty key: card', 'rdbLoadObject skipping empty key: *redacted*'],
  ['Done loading RDB, keys loaded: 3', 'Done loading RDB, keys loaded: 3'],
])('%j is logged as %j', (text, logged) => expect(withoutUserData(text)).toBe(logged));
