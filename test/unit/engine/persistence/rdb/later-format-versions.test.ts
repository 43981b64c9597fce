/** Formats after those of Redis 8.8 and Valkey 9.1. The bytes are made by hand, as hash/rdb-template-loaders.ts describes them. */
import { describe, expect, it } from 'vitest';
import { rewritten } from '../../../../../src/operations/backup/snapshot-rewriting.js';
import { Persistence } from '../../../../../src/engine/persistence/persistence.js';
import { withFooter } from '../../../../../src/engine/persistence/rdb/dump-payload.js';
import { RdbOutput } from '../../../../../src/data/rdb/output.js';
import { compressedSnapshot } from '../../../../support/newer-files.js';
import { errorReply } from '../../../../support/resp.js';
import { TestServer } from '../../../../support/test-server.js';
import { readSnapshot } from './snapshot-bytes.js';

/** A length, a string or a listpack. */
type Piece = number | string | readonly string[];

function item(code: number, pieces: readonly Piece[]): Buffer {
  const output = new RdbOutput(true);
  output.byte(code);
  for (const piece of pieces) {
    if (typeof piece === 'number') output.lengthOf(piece);
    else if (typeof piece === 'string') output.string(piece);
    else {
      for (const element of piece) output.listpack.append(element);
      output.endListpack();
    }
  }
  return output.take();
}

function file(magic: string, ...items: Buffer[]): Buffer {
  return Buffer.concat([Buffer.from(magic), item(0xfe, [0]), ...items, item(0xff, []), Buffer.alloc(8)]);
}

/** The snapshot as backups and restores copy it, key by key. */
async function copied(snapshot: Buffer): Promise<Buffer> {
  const chunks: Buffer[] = [];
  const bytes = Array.from(snapshot, (byte) => Buffer.of(byte));
  const copy = rewritten(bytes, {
    onEntry: (entry, writer) => writer.copy(entry),
    onModuleAux: () => undefined,
  });
  for await (const chunk of copy) chunks.push(chunk);
  return Buffer.concat(chunks);
}

function restore(value: Buffer, version: number) {
  const started = new TestServer();
  new Persistence(started.server);
  const client = started.connect();
  const reply = client.call('RESTORE', 'k', 0, withFooter(value, version).latin1Slice());
  return { client, reply, propagated: started.propagated };
}

const STRING = item(0, ['s', 'v']);

describe.each([
  ['REDIS0015', 15],
  ['REDIS0020', 20],
  ['VALKEY081', 81],
])('the format %s', (magic, version) => {
  it('is read if its types are known', () => {
    expect(readSnapshot(file(magic, STRING))).toEqual(readSnapshot(file('REDIS0010', STRING)));
    expect(restore(item(0, ['v']), version).client.call('GET', 'k')).toBe('v');
  });

  it('is refused at an unknown type, with its key', async () => {
    const reason = `Unknown RDB encoding type 40: this server reads only a part of format version ${version}. At the source, delete or convert the data that need this version`;
    const snapshot = file(magic, STRING, item(40, ['k', 'v']));
    expect(() => readSnapshot(snapshot)).toThrow(`${reason} (key 'k')`);
    await expect(copied(snapshot)).rejects.toThrow(`${reason} (key 'k')`);
    const { client, reply } = restore(item(40, ['v']), version);
    expect([reply, client.call('DBSIZE')]).toEqual([
      errorReply(`ERR Bad data format: ${reason} (key "k")`),
      0,
    ]);
  });

  it('is refused at an unknown opcode', () => {
    expect(() => readSnapshot(file(magic, item(0xf0, []), STRING))).toThrow(/type 240: [^(]*\(at byte/);
  });
});

it.each([
  ['VALKEY081', 23, 'a path hash of Valkey 9.2'],
  ['VALKEY081', 0xf2, 'forkless-policy'],
  ['REDIS0016', 0xf1, 'BLESS'],
  ['REDIS0017', 33, 'a Roaring bitmap'],
  ['REDIS0017', 35, 'members that expire'],
  ['REDIS0015', 33, 'Unknown RDB encoding type 33'],
])('%s with the code %d is refused by name, with a step for the source', async (magic, code, name) => {
  const snapshot = file(magic, STRING, item(code, ['k', 'v']));
  const reason = new RegExp(`(?=.*At the source).*${name}`);
  expect(() => readSnapshot(snapshot)).toThrow(reason);
  await expect(copied(snapshot)).rejects.toThrow(reason);
});

it.each([
  [1, 'LZ4'],
  [2, 'Zstandard'],
  [9, 'an unknown codec'],
])('a snapshot that Valkey has compressed with the codec %d is refused as %s', async (codec, name) => {
  const snapshot = Buffer.from(compressedSnapshot(codec), 'latin1');
  const reason = new RegExp(`compressed with ${name} .*CONFIG SET rdbcompression yes`);
  expect(() => readSnapshot(snapshot, [1])).toThrow(reason);
  await expect(copied(snapshot)).rejects.toThrow(reason);
});

describe.each([3, 600])('a hash of a template with %d fields', (count) => {
  const names = Array.from({ length: count }, (_, i) => (i % 2 === 0 ? `${i}` : `${'n'.repeat(30)}${i}`));
  const values = names.map((_, i) => [`${-i - 1}`, '', `${'v'.repeat(40)}${i}`][i % 3]);
  const plain = item(4, ['k', count, ...names.flatMap((name, i) => [name, values[i]])]);
  const templates = [item(0xf2, [0, 1, 'other']), item(0xf2, [70, count, ...names])];
  const withNames: [number, Piece[]][] = [
    [29, [0, names, ['5', ...values]]],
    [29, [1, count, ...names, ['5', ...values]]],
    [31, [0, names, ...values]],
    [31, [1, count, ...names, ...values]],
  ];

  it.each<[number, Piece[]]>([...withNames, [30, [['70', ...values]]], [32, [70, ...values]]])(
    'becomes an ordinary one in a snapshot (type %d)',
    async (type, pieces) => {
      const snapshot = file('REDIS0015', ...templates, item(type, ['k', ...pieces]), STRING);
      const expected = readSnapshot(file('REDIS0010', plain, STRING));
      expect(readSnapshot(snapshot)).toEqual(expected);
      expect(readSnapshot(snapshot, [1])).toEqual(expected);
      expect(readSnapshot(await copied(snapshot))).toEqual(expected);
    },
  );

  it.each(withNames)('is restored, and reaches replicas in the old format (type %d)', (type, pieces) => {
    const { client, propagated } = restore(item(type, pieces), 15);
    expect(client.call('HMGET', 'k', ...names)).toEqual(values);
    expect(propagated).toEqual([`RESTORE k 0 ${String(client.call('DUMP', 'k'))}`]);
  });
});

it.each<[string, number, Piece[]]>([
  ["Unknown hash template 2 (key 'k')", 32, ['k', 2, 'v']],
  ['Unknown hash template', 30, ['k', ['text', 'v']]],
  ['has no values', 30, ['k', []]],
  ['2 values for 1 fields', 30, ['k', ['1', 'v', 'w']]],
  ['Unknown form 2', 31, ['k', 2]],
  ['Duplicate hash fields', 31, ['k', 0, ['f', 'f'], 'v', 'w']],
  ['repeated hash template 1', 0xf2, [1, 1, 'g']],
  ['Invalid number of fields', 0xf2, [2, 0]],
])('a damaged template is refused: %s', (reason, code, pieces) => {
  expect(() => readSnapshot(file('REDIS0015', item(0xf2, [1, 1, 'f']), item(code, pieces)))).toThrow(reason);
});

it.each([10, 14, 80])('version %d has no templates', (version) => {
  expect(restore(item(31, [0, ['f'], 'v']), version).reply).toEqual(errorReply('ERR Bad data format'));
});
