import { describe, expect, it } from 'vitest';
import {
  InvalidStream,
  ReplicationStreamScanner,
} from '../../../../../src/operations/backup/following/replication-stream-scanner.js';
import { encodeCommand } from '../../../../../src/base/resp/command-writer.js';

const streamOf = (...lines: string[]): Buffer =>
  Buffer.concat(lines.map((line) => encodeCommand(line.split(' '))));

describe('the scanner of a stream', () => {
  const first = streamOf('SELECT 3', `SET FLUSHALL ${'x'.repeat(70_000)}`);
  const transaction = streamOf('MULTI', 'flushdb ASYNC', 'SELECT 0', 'SET a b', 'EXEC');
  const stream = Buffer.concat([first, transaction, streamOf('FLUSHALL')]);

  it.each([1, 7, 4096, stream.length])(
    'hands over whole transactions and their marks from chunks of %i bytes',
    (size) => {
      const scanner = new ReplicationStreamScanner('id', 100);
      const taken = [];
      for (let at = 0; at < stream.length; at += size) {
        scanner.push(stream.subarray(at, at + size), 5);
        if (at % 3 === 0 || at + size >= stream.length) taken.push(scanner.take() ?? []);
      }
      const pieces = taken.flat();
      expect(Buffer.concat(pieces.map(({ bytes }) => bytes)).equals(stream)).toBe(true);
      const [start, end] = [100 + first.length, 100 + first.length + transaction.length];
      expect(pieces.filter(({ piece }) => piece.to > start && piece.to < end)).toEqual([]);
      expect(pieces.flatMap(({ marks }) => marks)).toEqual([
        { command: 'FLUSHDB', database: 3, replid: 'id', offset: start, atMs: 5 },
        { command: 'FLUSHALL', database: null, replid: 'id', offset: end, atMs: 5 },
      ]);
    },
  );

  it('forgets an incomplete transaction when the link ends', () => {
    const scanner = new ReplicationStreamScanner('id', 0);
    scanner.push(Buffer.concat([first, transaction.subarray(0, -3)]), 1);
    scanner.dropIncomplete();
    expect(scanner.offset).toBe(first.length);
    scanner.push(transaction, 50);
    expect(scanner.take()).toMatchObject({
      piece: {
        arrivals: [
          [1, first.length],
          [50, first.length + transaction.length],
        ],
      },
      marks: [{ database: 3, atMs: 50 }],
    });
  });

  it.each(['session 12 user', 'message p4 newstext'])(
    'blanks the record %j, and keeps the offsets and other records',
    (text) => {
      const scanner = new ReplicationStreamScanner('id', 0);
      const withRecord = (record: string): Buffer =>
        Buffer.concat([encodeCommand(['REPLCONF', 'CAPA', record]), streamOf('REPLCONF CAPA other')]);
      scanner.push(withRecord(text), 0);
      expect(scanner.take()?.bytes).toEqual(withRecord(' '.repeat(text.length)));
    },
  );

  it.each(['+OK\r\n', '*1\r\n$x\r\n', '*99999999999999\r\n'])('refuses %j', (text) => {
    expect(() => new ReplicationStreamScanner('id', 0).push(Buffer.from(text), 0)).toThrow(InvalidStream);
  });
});
