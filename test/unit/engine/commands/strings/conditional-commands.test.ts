/** The string commands of Redis 8 and Valkey 9. Their replies are compared in test/differential. */
import { expect, test } from 'vitest';
import { errorReply } from '../../../../support/resp.js';
import { TestServer } from '../../../../support/test-server.js';

// Replies of Redis 8.8, for each way in which XXH3 treats a length.
test.each([
  [0, '2d06800538d394c2'],
  [3, '7563b0b66c5cd35d'],
  [4, 'ad1c8839da070d55'],
  [8, '5911c50645b17658'],
  [9, '9331845e6929e105'],
  [16, 'e10ceada1195e67c'],
  [17, '29941f4d3eb7a3ac'],
  [33, '0242e4fb9fd801ea'],
  [128, '3ac1beedf2bf4193'],
  [129, '9835dd078ddbfb96'],
  [240, 'eecf75222ec028f0'],
  [241, 'cd9c1284b3afaf37'],
  [1024, 'b70766f859308038'],
  [1025, '0699930db62c22a5'],
  [2200, '2318df7d432be780'],
])('DIGEST of %i bytes', (length, digest) => {
  const client = new TestServer().connect();
  const bytes = Array.from({ length }, (_, at) => ((at + 3) ** 2 * 7 + (at + 3) * 13 + 5) & 255);
  client.call('SET', 'k', Buffer.from(bytes).latin1Slice());
  expect(client.call('DIGEST', 'k')).toBe(digest);
});

test.each([
  ['SET k 2 IFEQ 1 GET', ['SET k 2']],
  ['SET k 2 IFNE 0 KEEPTTL', ['SET k 2 KEEPTTL']],
  ['SET k 2 IFEQ 1 PXAT 9000000000000', ['SET k 2 PXAT 9000000000000']],
  ['SET k 2 IFEQ 0', []],
  ['DELEX k IFNE 0', ['DEL k']],
  ['DELEX k', ['DEL k']],
  ['DELIFEQ k 1', ['DEL k']],
  ['MSETEX 2 a 1 b 2 NX KEEPTTL', ['MULTI', 'SET a 1 KEEPTTL', 'SET b 2 KEEPTTL', 'EXEC']],
  ['MSETEX 2 a 1 k 2 NX', []],
  ['INCREX k BYINT 9 UBOUND 5 SATURATE', ['SET k 5 KEEPTTL']],
  ['INCREX k BYFLOAT 0.5 PERSIST', ['SET k 1.5']],
  ['INCREX k EXAT 9000000000', ['SET k 2 PXAT 9000000000000']],
  ['INCREX k EXAT 9000000000 ENX', ['SET k 2 KEEPTTL']],
  ['INCREX k EXAT 1', ['DEL k']],
  ['INCREX k UBOUND 1', []],
])('%s reaches replicas in a form that Redis 7 knows', (command, expected) => {
  const server = new TestServer();
  const client = server.connect();
  client.call('SET', 'k', 1, 'EX', 100);
  expect(server.propagatedBy(() => client.call(...command.split(' ')))).toEqual(expected);
});

// Replies of Redis 8.8. Random commands seldom draw these.
test.each([
  ['BYFLOAT 0 LBOUND inf SATURATE', "ERR LBOUND can't be greater than UBOUND"],
  ['BYFLOAT 0 UBOUND -inf', "ERR LBOUND can't be greater than UBOUND"],
  ['BYFLOAT 1 LBOUND inf UBOUND inf SATURATE', 'ERR applied increment would be Infinity'],
  ['BYFLOAT inf unknown', 'ERR BYFLOAT increment cannot be Infinity'],
  ['BYINT x unknown', 'ERR Increment is not an integer or out of range'],
  ['unknown BYINT x', 'ERR syntax error'],
])('INCREX k %s is refused', (options, text) => {
  const client = new TestServer().connect();
  expect(client.call('INCREX', 'k', ...options.split(' '))).toEqual(errorReply(text));
  expect(client.call('EXISTS', 'k')).toBe(0);
});
