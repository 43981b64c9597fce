/** The scanners of the proxy find the same boundaries however the bytes are cut, and the table of names agrees with the server. */
import { describe, expect, it } from 'vitest';
import type { Connection, TurnEnd } from '../../../../src/base/platform/platform.js';
import { CommandQueue } from '../../../../src/proxy/state/command-queue.js';
import { withServerCursor, withTaggedCursor } from '../../../../src/proxy/commands/scan-cursors.js';
import { Kind } from '../../../../src/proxy/commands/kinds.js';
import { withRemainingTimeout } from '../../../../src/proxy/commands/timeouts.js';
import { BufferPool } from '../../../../src/proxy/framing/buffer-pool.js';
import { ByteQueue } from '../../../../src/proxy/framing/byte-queue.js';
import { argumentsOf } from '../../../../src/proxy/framing/command-scanner.js';
import { Output } from '../../../../src/proxy/framing/output.js';
import { ReplyScanner } from '../../../../src/proxy/framing/reply-scanner.js';
import { encodeRequest, parseReply } from '../../../support/resp.js';

function queueOf(bytes: Buffer, pieceBytes = bytes.length): CommandQueue {
  const queue = new CommandQueue({ usedBytes: 0 });
  for (let at = 0; at < bytes.length; at += pieceBytes) queue.append(bytes.subarray(at, at + pieceBytes));
  return queue;
}

it('a queue that is never empty keeps its commands apart beyond a gigabyte', () => {
  const queue = new CommandQueue({ usedBytes: 0 });
  const command = encodeRequest(['SET', 'key', 'v'.repeat(4_000_000)]);
  const marker = (number: number): Buffer => encodeRequest(['GET', `key${number}`]);
  const sent: Buffer[] = [];
  const output = {
    add: (bytes: Buffer, start: number, end: number) => sent.push(bytes.subarray(start, end)),
  };
  for (let round = 0; round < 300; round++) {
    queue.append(command);
    queue.append(marker(round));
    queue.sendUpTo(queue.tail - 1, output as never);
    while (queue.head < queue.sent) queue.shift();
    expect(queue.bytesOf(queue.head)).toEqual(marker(round));
    expect(sent.pop()?.length).toBe(command.length + (round === 0 ? 0 : marker(round - 1).length));
    expect(queue.neededBytes).toBe(marker(round).length);
  }
});

describe('large buffers', () => {
  function accountWith(preallocationLimitBytes: number) {
    const turnEnds: TurnEnd[] = [];
    const pool = new BufferPool(
      { endOfTurn: (callback) => turnEnds.push(callback) },
      65_536,
      preallocationLimitBytes,
    );
    const endTurn = (): void => turnEnds.splice(0).forEach((callback) => callback());
    return { usedBytes: 0, preallocationLimitBytes, pool, endTurn };
  }

  function bufferAfterUse(queue: ByteQueue): Buffer {
    queue.append(Buffer.alloc(1e6), 0, 1e6);
    const { buffer } = queue;
    queue.drop(1e6);
    return buffer;
  }

  it('serve another queue after the turn in which they were freed, until they have been idle for seconds', () => {
    const account = accountWith(3e6);
    const first = bufferAfterUse(new ByteQueue(account));
    const second = bufferAfterUse(new ByteQueue(account));
    expect([account.usedBytes, second === first]).toEqual([0, false]);
    account.endTurn();
    expect(bufferAfterUse(new ByteQueue(account)) === second).toBe(true);
    // The pool had room for only one of the two.
    expect(bufferAfterUse(new ByteQueue(account)) === first).toBe(false);
    account.endTurn();
    const last = bufferAfterUse(new ByteQueue(account));
    account.endTurn();
    for (let i = 0; i < 4; i++) account.pool.tick();
    expect(bufferAfterUse(new ByteQueue(account)) === last).toBe(false);
  });

  it.each([0, 1000])(
    'do not change while a connection sends from them, with %i further bytes in the queue',
    (restBytes) => {
      const account = accountWith(3e6);
      const unsent: Buffer[] = [];
      const connection = { bufferedBytes: 1, write: (bytes: Buffer) => unsent.push(bytes) };
      const output = new Output(connection as unknown as Connection, account);
      const queue = new ByteQueue(account);
      for (const letter of 'abc') {
        queue.drop(queue.length);
        queue.append(Buffer.alloc(200_000, letter), 0, 100_000 + restBytes);
        output.add(queue.buffer, queue.start, queue.start + 100_000);
        output.flush();
        expect(unsent.at(-1)?.buffer).toBe(queue.buffer.buffer);
        queue.drop(100_000);
        queue.append(Buffer.alloc(120_000, '-'), 0, 120_000);
        account.endTurn();
      }
      expect(unsent.map((bytes) => [...new Set(bytes.latin1Slice())].join(''))).toEqual(['a', 'b', 'c']);
    },
  );

  it('are reserved for an announced length only while there is plenty of memory', () => {
    const account = accountWith(3e6);
    const queues = [new ByteQueue(account), new ByteQueue(account)];
    for (const queue of queues) queue.expect(2e6);
    expect(queues.map(({ buffer }) => buffer.length >= 2e6)).toEqual([true, false]);
  });
});

describe('commands', () => {
  const input = Buffer.concat([
    encodeRequest(['set', 'k', 'a\r\n*1\r\n'.repeat(300)]),
    Buffer.from('\r\nGeT "a b"\n*0\r\n*-1\r\n'),
    encodeRequest(['XREAD', 'BLOCK', '5', 'STREAMS', 's', '$']),
    encodeRequest(['XREADGROUP', 'GROUP', 'block', 'c', 'STREAMS', 's', '>']),
    encodeRequest(['client', 'REPLY', 'off']),
    encodeRequest(['x'.repeat(40), '']),
  ]);

  it.each([1, 2, 3, 7, 1000, input.length])('are found in pieces of %i bytes', (pieceBytes) => {
    const queue = queueOf(input, pieceBytes);
    const numbers = Array.from({ length: queue.tail }, (_, number) => number);
    expect(numbers.map((number) => queue.kindOf(number))).toEqual([
      ...[Kind.Write, Kind.Empty, Kind.Read, Kind.Empty, Kind.Empty],
      ...[Kind.BlockingRead, Kind.Write, Kind.ReplyMode, Kind.Other],
    ]);
    expect(Buffer.concat(numbers.map((number) => queue.bytesOf(number)))).toEqual(input);
    expect(argumentsOf(queue.bytesOf(2))).toEqual(['GeT', 'a b']);
  });

  it.each([
    ['*x\r\n', 'invalid multibulk length'],
    ['*01\r\n', 'invalid multibulk length'],
    ['*3000000000\r\n', 'invalid multibulk length'],
    ['*1\r\n$-1\r\n', 'invalid bulk length'],
    ['*1\r\nfoo\r\n', "expected '$', got 'f'"],
    ['get "a\r\n', 'unbalanced quotes in request'],
  ])('%j is refused', (text, problem) => {
    expect(queueOf(Buffer.from(text)).protocolError).toBe(problem);
  });
});

describe('replies', () => {
  const replies = [
    '+OK',
    '$-1',
    '*-1',
    '*0',
    '$4\r\n\r\n\r\n',
    '%1\r\n+a\r\n~2\r\n#t\r\n_',
    '|1\r\n+a\r\n,1.5\r\n(12',
    '>1\r\n=5\r\ntxt:a',
  ];
  const bytes = Buffer.from(replies.map((reply) => `${reply}\r\n`).join(''));

  it.each([1, 2, 5, bytes.length])('are found in pieces of %i bytes', (pieceBytes) => {
    const scanner = new ReplyScanner();
    const found: string[] = [];
    for (let start = 0, at = 0, end = 0; start < bytes.length;) {
      const next = at < end ? scanner.scan(bytes, at, end) : null;
      if (next !== null && next >= 0) {
        found.push(bytes.toString('latin1', start, next - 2));
        start = at = next;
      } else {
        if (next !== null) at = scanner.position;
        end = Math.min(bytes.length, end + pieceBytes);
      }
    }
    expect(found).toEqual(replies);
  });
});

it('a cursor continues at its server, and starts again at another one', () => {
  const [cursor] = parseReply(withTaggedCursor(Buffer.from('*2\r\n$2\r\n17\r\n*0\r\n'), 5))!
    .value as string[];
  expect(withServerCursor(['HSCAN', 'k', cursor], 5)).toEqual(['HSCAN', 'k', '17']);
  expect(withServerCursor(['SCAN', cursor], 6)).toEqual(['SCAN', '0']);
  expect(withServerCursor(['SCAN', '17'], 6)).toEqual(['SCAN', '17']);
});

it.each([
  ['BLPOP a b 2', 'BLPOP a b 0.5'],
  ['BLPOP a 0', 'BLPOP a 0'],
  ['BLPOP a 1', 'BLPOP a 0.01'],
  ['BLMPOP 3 1 a LEFT', 'BLMPOP 1.5 1 a LEFT'],
  ['XREAD COUNT 1 BLOCK 2000 STREAMS s 0', 'XREAD COUNT 1 BLOCK 500 STREAMS s 0'],
])('after 1.5 seconds %s becomes %s', (command, expected) => {
  expect(withRemainingTimeout(command.split(' '), 1500).join(' ')).toBe(expected);
});
