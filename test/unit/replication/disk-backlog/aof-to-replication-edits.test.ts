/** The edits between a section of the log and the stream. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { Backlog } from '../../../../src/replication/stream/backlog.js';
import { applyEdits, EditWriter } from '../../../../src/replication/disk-backlog/aof-to-replication-edits.js';
import { START, toOffset } from '../../../../src/replication/ids-and-offsets.js';
import { encodeCommands } from '../../../../src/base/resp/command-writer.js';
import { Request } from '../../../../src/base/resp/request.js';
import { SEED } from '../../../support/fixed-seeds.js';

const encode = (...commands: string[]): Buffer => encodeCommands(commands.map((each) => each.split(' ')));

function roundTrip(log: Buffer, stream: Buffer): { edits: string[]; rebuilt: Buffer } {
  const backlog = new Backlog(0, START);
  const cursor = backlog.open(toOffset(1));
  backlog.append(stream);
  const lines = new EditWriter()
    .write([{ bytes: log, start: 0, end: log.length }], cursor, stream.length)
    .split('\r\n')
    .slice(0, -1);
  const edits = lines.map((line) => line.slice('#STREAM:'.length));
  const rebuilt = Buffer.alloc(stream.length);
  expect(lines.every(({ length }) => length < 1020)).toBe(true);
  expect([applyEdits(edits, log, rebuilt), cursor.pendingBytes]).toEqual([true, 0]);
  return { edits, rebuilt };
}

test('any stream without messages is rebuilt from any log', async () => {
  const commands = [
    'ping',
    'MULTI',
    'EXEC',
    'SELECT 1',
    'SELECT 2',
    'SET a 1',
    'SET a 2',
    `SET b ${'x'.repeat(3000)}`,
  ];
  const item = fc.constantFrom(
    ...commands.map((each) => encode(each)),
    Buffer.from('#TS:1\r\n'),
    Buffer.from('\n'),
  );
  await fc.assert(
    fc.property(fc.array(fc.tuple(item, fc.constantFrom('log', 'stream', 'both', 'both'))), (items) => {
      const without = (side: string) =>
        Buffer.concat(items.filter((each) => each[1] !== side).map(([bytes]) => bytes));
      expect(roundTrip(without('stream'), without('log')).rebuilt.equals(without('log'))).toBe(true);
    }),
    { seed: SEED, numRuns: 300 },
  );
});

test('the usual differences repeat no data', () => {
  const log = encode('SELECT 0', 'SET a 1', 'SET b 2');
  const message = `PUBLISH news ${'x'.repeat(50)}`;
  const stream = encode('ping', 'ping', 'MULTI', 'SET a 1', message, 'EXEC', 'SET b 2', 'REPLCONF GETACK *');
  expect(roundTrip(log, stream).edits).toEqual(['p*2 -23 m =27 ~84 e =27 a']);
});

test('a message of any length becomes one command of that length', () => {
  const request = new Request();
  for (let length = 0; length < 1100; length++) {
    const { rebuilt } = roundTrip(Buffer.alloc(0), encode(`PUBLISH c ${'x'.repeat(length)}`));
    expect(request.locate(rebuilt, 0, rebuilt.length) && request.end).toBe(rebuilt.length);
  }
});

test.each(['=28', '=26', '-1 =27', '=x', 'p*-1', 'p*99', '~9', '~Infinity', 'q', '+'])(
  '%s is refused',
  (edits) => {
    expect(applyEdits([edits], encode('SET a 1'), Buffer.alloc(27))).toBe(false);
  },
);
