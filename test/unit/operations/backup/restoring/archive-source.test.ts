/** Restores and verifications of archives that the test writes itself, so that their streams and faults are exact. */
import { mkdtempSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { openArchive, readRestorable } from '../../../../../src/operations/backup/format/catalog.js';
import { sha256Of } from '../../../../../src/operations/backup/format/documents.js';
import { idOf, segmentName, snapshotName } from '../../../../../src/operations/backup/format/object-names.js';
import { encodeSegment } from '../../../../../src/operations/backup/format/replication-stream-segments.js';
import { writeManifest, writeSnapshot } from '../../../../../src/operations/backup/format/snapshots.js';
import { overviewOf } from '../../../../../src/operations/backup/listing/restore-point-overview.js';
import { Verification } from '../../../../../src/operations/backup/listing/verification.js';
import { openLocation } from '../../../../../src/operations/backup/backup-location.js';
import type { BackupLocation } from '../../../../../src/operations/backup/backup-location.js';
import { archiveSource } from '../../../../../src/operations/backup/restoring/archive-source.js';
import type { Dataset } from '../../../../../src/operations/backup/restoring/dataset.js';
import { walk } from '../../../../../src/operations/backup/format/snapshot-walk.js';
import type { RawEntry } from '../../../../../src/engine/persistence/rdb/entry-scanner.js';
import { SnapshotFrame } from '../../../../../src/engine/persistence/snapshot/snapshot-frame.js';
import { createNodePlatform } from '../../../../../src/base/platform/node/index.js';
import { withStorage } from '../../../../../src/base/platform/node/storage/index.js';
import { RdbInput } from '../../../../../src/data/rdb/input.js';
import { RdbOutput } from '../../../../../src/data/rdb/output.js';
import { encodeCommands } from '../../../../../src/base/resp/command-writer.js';
import { keySlot } from '../../../../../src/base/resp/key-slot.js';
import { slotSetOf } from '../../../../../src/operations/backup/slot-owners.js';

const START_MS = Date.UTC(2020, 0, 1);
const REPLID = 'a'.repeat(40);
const platform = createNodePlatform();
let directory: string;
let place: BackupLocation;
let archive: string;
let offset: number;
let warnings: string[];

beforeEach(async () => {
  directory = mkdtempSync(join(tmpdir(), 'vedette-archive-'));
  place = await openLocation(withStorage(platform), directory);
  ({ archive } = await openArchive(platform, place, { kind: 'server', name: null }));
  [offset, warnings] = [0, []];
});
afterEach(() => rmSync(directory, { recursive: true }));

const at = (second: number): number => START_MS + 1000 * second;

function snapshotOf(strings: Record<string, string>, streamDatabase = 0): Buffer {
  const aux = [['repl-stream-db', String(streamDatabase)]] as const;
  const frame = new SnapshotFrame({ version: 10, aux, functions: [], checksum: true });
  const body = new RdbOutput(true);
  for (const [key, value] of Object.entries(strings)) {
    body.byte(0);
    body.string(key);
    body.string(value);
  }
  const [header, bytes] = [frame.header(), body.take()];
  frame.body(bytes);
  return Buffer.concat([header, bytes, frame.trailer()]);
}

/** Returns the path of the file. */
async function addSnapshot(second: number, bytes: Buffer): Promise<string> {
  const id = idOf(at(second), 'ab');
  const file = await writeSnapshot(place, id, '0.rdb', Readable.from([bytes]));
  const files = [{ ...file, position: { replid: REPLID, offset }, slots: null }];
  await writeManifest(place, archive, { id, atMs: at(second), isWhole: true, files });
  return join(directory, snapshotName(id, '0.rdb'));
}

/** Adds the second that ends at this one. Returns the path of the segment. */
async function addWrites(second: number, ...lines: string[]): Promise<string> {
  const bytes = encodeCommands(lines.map((line) => line.split(' ')));
  const checkpointAt = (atMs: number) => ({
    atMs,
    period: 'one',
    shards: [{ replid: REPLID, offset, master: 'master:6379', slots: null, arriving: null }],
  });
  const [first, from] = [checkpointAt(at(second - 1)), offset];
  offset += bytes.length;
  const pieces = [{ replid: REPLID, from, to: offset, sha256: sha256Of(place.hash, bytes), arrivals: [] }];
  const header = { pieces, checkpoints: [first, checkpointAt(at(second))], forks: [], marks: [] };
  const name = segmentName(idOf(at(second), 'ab'));
  await place.create(name, encodeSegment(place.hash, archive, header, [bytes]));
  return join(directory, name);
}

async function stringsOf(dataset: Dataset): Promise<string[]> {
  const lines: string[] = [];
  const onEntry = ({ database, keyText, bytes, valueStart, end }: RawEntry): void => {
    const input = new RdbInput();
    input.append(bytes.subarray(valueStart, end));
    lines.push(`${database} ${keyText}=${input.string()}`);
  };
  await walk(dataset, { pattern: null, nowMs: Date.now() }, { onEntry });
  return lines.sort();
}

async function restored(untilMs: number | null): Promise<string[]> {
  return stringsOf(await archiveSource(platform, place, (text) => warnings.push(text)).open(untilMs));
}

async function problems(): Promise<string> {
  const catalog = await readRestorable(place);
  const overview = await overviewOf(place, catalog);
  const verification = new Verification(platform, place, catalog, () => undefined);
  await verification.run(overview);
  return [...overview.problems, ...verification.problems].join('\n');
}

function flipByte(path: string, position: number): void {
  const bytes = readFileSync(path);
  bytes[position < 0 ? bytes.length + position : position] ^= 1;
  writeFileSync(path, bytes);
}

describe('the replay of a stream', () => {
  it('begins in the database of the snapshot, and lets no key expire before its end', async () => {
    await addSnapshot(0, snapshotOf({ a: '1' }, 40));
    await addWrites(1, `SET kept 1 PXAT ${at(2)}`, `SET gone 1 PXAT ${at(9)}`, 'PING');
    await addWrites(2, 'INCR kept', 'PERSIST kept', 'SELECT 0', 'INCR a');
    await addWrites(3, 'INCR a');
    expect(await restored(at(0))).toEqual(['0 a=1']);
    expect(await restored(at(2))).toEqual(['0 a=2', '40 kept=2']);
    expect(await restored(null)).toEqual(['0 a=3', '40 kept=2']);
    expect([warnings, await problems()]).toEqual([[], '']);
  });

  it('empties the slots that Redis and Valkey give away, and leaves out a transaction without its end', async () => {
    await addSnapshot(0, snapshotOf({ a: '1', b: '2', c: '3' }));
    const [a, b] = [keySlot('a'), keySlot('b')];
    await addWrites(
      1,
      'MULTI',
      'REPLCONF capa x',
      `TRIMSLOTS RANGES 1 ${a} ${a}`,
      'CLUSTER SETSLOT 1 STABLE',
      'EXEC',
    );
    await addWrites(2, `CLUSTER FLUSHSLOT ${b} ASYNC`, 'MULTI', 'DEL c');
    expect(await restored(null)).toEqual(['0 c=3']);
  });

  it('stops at an unknown command, and tells of one that meets other data', async () => {
    await addSnapshot(0, snapshotOf({ a: '1' }));
    await addWrites(1, 'LPUSH a x');
    await addWrites(2, 'JSON.SET b . 1');
    expect([await restored(at(1)), warnings]).toEqual([['0 a=1'], [expect.stringContaining('WRONGTYPE')]]);
    await expect(restored(null)).rejects.toThrow(/cannot be replayed.*JSON\.SET/);
    expect(await problems()).toContain('JSON.SET');
  });
});

describe('an archive with a fault', () => {
  const faults: [string, (snapshot: string, segment: string) => void, RegExp][] = [
    ['a damaged snapshot', (snapshot) => flipByte(snapshot, -10), /0\.rdb is corrupt/],
    ['a missing snapshot', (snapshot) => rmSync(snapshot), /0\.rdb is missing/],
    [
      'the snapshot of other data',
      (snapshot) => writeFileSync(snapshot, snapshotOf({ a: '7' })),
      /0\.rdb is corrupt/,
    ],
    ['damaged writes', (_, segment) => flipByte(segment, -3), /segment is corrupt/],
    ['a damaged header', (_, segment) => flipByte(segment, 100), /segment is corrupt/],
    ['a missing segment', (_, segment) => rmSync(segment), /a part of the stream before it is missing/],
  ];
  it.each(faults)(
    'refuses the newest moment after %s, and the verification names it',
    async (_, inflict, message) => {
      const snapshot = await addSnapshot(0, snapshotOf({ a: '1' }));
      const segments = [
        await addWrites(1, 'INCR a'),
        await addWrites(2, 'INCR a'),
        await addWrites(3, 'INCR a'),
      ];
      inflict(snapshot, segments[1]);
      await expect(restored(null)).rejects.toThrow(message);
      expect(await problems()).toMatch(message);
    },
  );

  const cutOff = (path: string): void => truncateSync(path, statSync(path).size - 1);
  const listed = async () => overviewOf(place, await readRestorable(place));

  it.each([cutOff, rmSync])(
    'lists no moment that needs a lost snapshot, and replays an earlier one (%#)',
    async (lose) => {
      const first = await addSnapshot(0, snapshotOf({ a: '1' }));
      await addWrites(1, 'INCR a');
      lose(await addSnapshot(1, snapshotOf({ a: '2' })));
      await addWrites(2, 'INCR a');
      expect(await listed()).toMatchObject({
        windows: [{ fromMs: at(0), toMs: at(2) }],
        problems: [expect.stringContaining('0.rdb')],
      });
      expect(await restored(null)).toEqual(['0 a=3']);
      lose(first);
      expect((await listed()).windows).toEqual([]);
    },
  );

  it('does not take an older backup silently for a newer one that is cut off', async () => {
    await addSnapshot(0, snapshotOf({ a: '1' }));
    cutOff(await addSnapshot(5, snapshotOf({ a: '2' })));
    await expect(restored(null)).rejects.toThrow(/corrupt.*you can choose 2020-01-01T00:00:00/);
  });

  it('lists no moment that needs a segment that is cut off', async () => {
    await addSnapshot(0, snapshotOf({ a: '1' }));
    await addWrites(1, 'INCR a');
    cutOff(await addWrites(2, 'INCR a'));
    expect((await listed()).windows).toEqual([{ fromMs: at(0), toMs: at(1) }]);
  });

  it('refuses a segment of another archive, and restores the moments before it', async () => {
    await addSnapshot(0, snapshotOf({ a: '1' }));
    await addWrites(1, 'INCR a');
    archive = 'another';
    await addWrites(2, 'INCR a');
    await expect(restored(null)).rejects.toThrow(
      /another archive\. With --until you can choose 2020-01-01T00:00:01\.000Z/,
    );
    expect(await restored(at(1))).toEqual(['0 a=2']);
  });
});

describe('a time that is not restorable', () => {
  it('is refused in a gap of the stream, before the first and after the newest moment', async () => {
    await addSnapshot(0, snapshotOf({ a: '1' }));
    await addWrites(1, 'INCR a');
    offset += 100;
    await addSnapshot(8, snapshotOf({ a: '5' }));
    await addWrites(9, 'INCR a');
    await expect(restored(at(5))).rejects.toThrow(
      /in a gap.*00:00:01\.000Z, or .*00:00:08\.000Z after the gap/,
    );
    await expect(restored(at(-1))).rejects.toThrow('no restore point before');
    await expect(restored(at(10))).rejects.toThrow('after the latest restore point');
    expect(await restored(null)).toEqual(['0 a=6']);
  });

  it('chooses the last single backup before it, and says so', async () => {
    await addSnapshot(0, snapshotOf({ a: '1' }));
    await addSnapshot(8, snapshotOf({ a: '5' }));
    expect([await restored(at(5)), warnings]).toEqual([
      ['0 a=1'],
      [expect.stringContaining('00:00:00.000Z')],
    ]);
  });
});

it('a key of a moving slot counts once, from the earlier part, in chunks of any size', async () => {
  const part = (strings: Record<string, string>) => ({
    name: 'part',
    slots: slotSetOf([[keySlot('t'), keySlot('t')]]),
    isChecked: false,
    read: () => Readable.from(Array.from(snapshotOf(strings), (byte) => Buffer.of(byte))),
  });
  const long = 'compressed '.repeat(9);
  const parts = [
    part({ '{t}both': 'source', other: 'slot' }),
    part({ '{t}both': 'target', '{t}moved': long }),
  ];
  expect(await stringsOf({ identity: '', timeMs: null, parts })).toEqual([
    '0 {t}both=source',
    `0 {t}moved=${long}`,
  ]);
});

it('standard output is no place', async () => {
  await expect(openLocation(withStorage(platform), '-')).rejects.toThrow('not a pipe');
});
