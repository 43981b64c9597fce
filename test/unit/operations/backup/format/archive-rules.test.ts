/** The rules of the format, on archives that the test writes into memory. */
import { beforeEach, describe, expect, it } from 'vitest';
import { BackupError } from '../../../../../src/operations/backup/errors.js';
import {
  deleteExpired,
  writeIndexes,
} from '../../../../../src/operations/backup/following/archive-maintenance.js';
import { archiveClock } from '../../../../../src/operations/backup/format/archive-clock.js';
import {
  openArchive,
  readCatalog,
  readRestorable,
} from '../../../../../src/operations/backup/format/catalog.js';
import { encodeDocument, sha256Of } from '../../../../../src/operations/backup/format/documents.js';
import {
  idOf,
  INDEXES,
  manifestName,
  segmentName,
  SEGMENTS,
  snapshotName,
  SNAPSHOTS,
} from '../../../../../src/operations/backup/format/object-names.js';
import { planRestore, readSteps } from '../../../../../src/operations/backup/format/restore-plan.js';
import { encodeSegment } from '../../../../../src/operations/backup/format/replication-stream-segments.js';
import { writeManifest, writeSnapshot } from '../../../../../src/operations/backup/format/snapshots.js';
import { timelineOf } from '../../../../../src/operations/backup/format/restore-point-timeline.js';
import type { SegmentHeader, ShardState } from '../../../../../src/operations/backup/format/types.js';
import { createNodePlatform } from '../../../../../src/base/platform/node/index.js';
import { MemoryBackupLocation } from '../../../../support/memory-backup-location.js';

const machine = createNodePlatform();
let place: MemoryBackupLocation;
let archive: string;
beforeEach(async () => {
  place = new MemoryBackupLocation();
  ({ archive } = await openArchive(machine, place, { kind: 'sentinel', name: 'group' }));
});

const SECOND = 1000;
const shard = (replid: string, offset: number, more: Partial<ShardState> = {}): ShardState => ({
  ...{ replid, offset, master: replid, slots: null, arriving: null },
  ...more,
});

async function snapshot(second: number, replid: string, offset: number, isWhole = true): Promise<string> {
  const id = idOf(second * SECOND, replid);
  const file = await writeSnapshot(place, id, 'dump.rdb', [Buffer.from('data')]);
  const files = [{ ...file, position: { replid, offset }, slots: null }];
  await writeManifest(place, archive, { id, atMs: second * SECOND, isWhole, files });
  return id;
}

/** The second before `second`. Each byte of a history is the letter of its id. */
function segment(
  second: number,
  from: ShardState[],
  to: ShardState[],
  more: Partial<SegmentHeader> = {},
): string {
  const ends = to.map(({ offset, arriving }) => arriving?.offset ?? offset);
  const bytes = to.map(({ replid }, at) => Buffer.alloc(ends[at] - from[at].offset, replid));
  const pieces = to.map(({ replid }, at) => {
    const arrivals = [[second * SECOND - 500, from[at].offset + 1] as const];
    return { replid, from: from[at].offset, to: ends[at], sha256: sha256Of(place.hash, bytes[at]), arrivals };
  });
  const period = to[0].replid;
  const checkpoints = [from, to].map((shards, at) => ({ atMs: (second - 1 + at) * SECOND, period, shards }));
  const name = segmentName(idOf(second * SECOND, period));
  place.objects.set(
    name,
    encodeSegment(place.hash, archive, { pieces, checkpoints, forks: [], marks: [], ...more }, bytes),
  );
  return name;
}

/** A history that has the offset 10 times N at second N. */
function stream(replid: string, first: number, last: number, more: Partial<SegmentHeader> = {}): string[] {
  return Array.from({ length: last - first }, (_, at) => first + at + 1).map((second) =>
    segment(second, [shard(replid, 10 * second - 10)], [shard(replid, 10 * second)], more),
  );
}

/** For each part the offset of its snapshot, and the bytes after it. */
async function restored(second: number): Promise<string[]> {
  const { parts } = await planRestore(place, await readCatalog(place), second * SECOND);
  const texts = [];
  for (const { snapshot: base, steps } of parts) {
    let text = `${base.position?.offset} `;
    for await (const bytes of readSteps(place, steps)) text += String(bytes);
    texts.push(text);
  }
  return texts;
}

async function windows(): Promise<string[]> {
  const timeline = timelineOf(await readCatalog(place));
  return timeline.windows.flatMap(({ fromMs, toMs }, at) => [
    `${fromMs / SECOND}-${toMs / SECOND}`,
    ...timeline.gaps.slice(at, at + 1).map(({ kind }) => kind),
  ]);
}

describe('the moments of an archive', () => {
  it('begin at a snapshot, use the newest one, and are finer than the checkpoints', async () => {
    stream('a', 0, 6);
    await snapshot(1, 'a', 10);
    await snapshot(4, 'a', 40);
    expect(await windows()).toEqual(['1-6']);
    expect([await restored(2.4), await restored(2.6)]).toEqual([
      [`10 ${'a'.repeat(10)}`],
      [`10 ${'a'.repeat(11)}`],
    ]);
    expect(await restored(Infinity)).toEqual([`40 ${'a'.repeat(20)}`]);
    await expect(restored(0.5)).rejects.toMatchObject({ code: 'NO_MOMENT' });
  });

  it('have a gap from a lost segment to the next snapshot', async () => {
    await place.remove(stream('a', 0, 8)[2]);
    await snapshot(0, 'a', 0);
    await snapshot(6, 'a', 60);
    expect(await windows()).toEqual(['0-2', 'missing', '6-8']);
    expect(await planRestore(place, await readCatalog(place), 5000)).toMatchObject({
      atMs: 2000,
      gap: { kind: 'missing' },
    });
  });

  it.each([
    ['a failover', 'b', 15],
    ['a restart from an old file', 'a', 30],
  ])('follow the fork of %s', async (_cause, master, bytesBefore) => {
    await snapshot(0, 'a', 0);
    stream('a', 0, 3);
    const forks = [{ replid: 'b', parent: 'a', offset: 15, master, atMs: 5000 }];
    segment(6, [shard('b', 15)], [shard('b', 18)], { forks });
    expect(await windows()).toEqual(['0-3', 'untimed', '5-6']);
    expect(await restored(6)).toEqual([`0 ${'a'.repeat(15)}bbb`]);
    expect(await restored(3)).toEqual([`0 ${'a'.repeat(bytesBefore)}`]);
  });

  it('do not build on a snapshot that has lost writes', async () => {
    await snapshot(0, 'a', 0);
    await snapshot(2, 'a', 20);
    stream('a', 0, 3);
    segment(6, [shard('b', 15)], [shard('b', 25)], {
      forks: [{ replid: 'b', parent: 'a', offset: 15, master: 'b', atMs: 5000 }],
    });
    expect(await restored(6)).toEqual([`0 ${'a'.repeat(15)}${'b'.repeat(10)}`]);
  });

  it('end just before a FLUSHALL, even if a checkpoint has it earlier than its late arrival', async () => {
    await snapshot(0, 'a', 0);
    const mark = { replid: 'a', command: 'FLUSHALL', database: null } as const;
    stream('a', 0, 4, {
      marks: [
        { ...mark, offset: 7, atMs: 701 },
        { ...mark, offset: 18, atMs: 2101 },
      ],
    });
    expect([await restored(0.7), await restored(2.1)]).toEqual([
      [`0 ${'a'.repeat(7)}`],
      [`0 ${'a'.repeat(18)}`],
    ]);
    expect(timelineOf(await readCatalog(place)).marks).toHaveLength(2);
  });

  it('take a moving slot from its source, and then from a later offset of its target', async () => {
    await snapshot(0, 'a', 0, false);
    await snapshot(0, 'b', 0, false);
    const [low, high] = [{ slots: [[0, 9]] }, { slots: [[10, 16383]] }] as const;
    const moving = [shard('a', 2, low), shard('b', 3, { ...high, arriving: { offset: 5, slots: [[9, 9]] } })];
    segment(1, [shard('a', 0, low), shard('b', 0, high)], moving);
    expect([await restored(0.9), await restored(1)]).toEqual([
      ['0 ', '0 '],
      ['0 aa', '0 bbb', '0 bbbbb'],
    ]);
    const { parts } = await planRestore(place, await readCatalog(place), 1000);
    expect(parts.map(({ slots }) => slots)).toEqual([low.slots, high.slots, [[9, 9]]]);
  });
});

describe('a catalog', () => {
  it('leaves out damaged, foreign and later documents, and names them', async () => {
    const [good, changed, foreign, later] = await Promise.all(
      [0, 1, 2, 3].map((second) => snapshot(second, 'a', 0)),
    );
    const rewrite = (id: string, change: (text: string) => string | Buffer): void => {
      place.objects.set(manifestName(id), Buffer.from(change(String(place.objects.get(manifestName(id))))));
    };
    rewrite(changed, (text) => text.replace('"atMs": 1000', '"atMs": 1001'));
    rewrite(foreign, () => encodeDocument(place.hash, 'manifest', 'other', { id: foreign }));
    rewrite(later, (text) => text.replace('"version": 1', '"version": 3'));
    const { manifests, problems } = await readCatalog(place);
    expect(manifests.map(({ id }) => id)).toEqual([good]);
    expect(problems.map(({ error }) => error.code).sort()).toEqual(['DAMAGED', 'FOREIGN', 'VERSION']);
  });

  it('keeps its backups when a lost archive.json is written again', async () => {
    await snapshot(0, 'a', 0);
    await place.remove('archive.json');
    await openArchive(machine, place, { kind: 'sentinel', name: 'group' });
    expect(await readCatalog(place)).toMatchObject({ archive, manifests: [{ atMs: 0 }], problems: [] });
  });

  it('belongs to one system', async () => {
    for (const source of [
      { kind: 'cluster', name: null },
      { kind: 'sentinel', name: 'other' },
    ] as const)
      await expect(openArchive(machine, place, source)).rejects.toMatchObject({ code: 'FOREIGN' });
  });

  it('has the same moments with indexes, and without a lost one', async () => {
    await snapshot(0, 'a', 0);
    const names = stream('a', 0, 420);
    for (const second of [170, 290, 410])
      await writeIndexes(place, await readCatalog(place), second * SECOND);
    expect((await readCatalog(place)).summaries).toHaveLength(3 + 71);
    expect([await windows(), await restored(200)]).toEqual([['0-420'], [`0 ${'a'.repeat(2000)}`]]);
    for (const name of (await place.list(INDEXES)).slice(1, 2)) await place.remove(name);
    expect([await windows(), await restored(400)]).toEqual([['0-420'], [`0 ${'a'.repeat(4000)}`]]);
    await place.remove(names[50]);
    await expect(restored(60)).rejects.toMatchObject({ code: 'MISSING' });
  });
});

describe('an object that cannot be read', () => {
  async function without(unreadable: string, look: () => Promise<void>): Promise<void> {
    const read = place.read.bind(place);
    place.read = (name, range) => {
      if (name === unreadable) throw new BackupError('PLACE', 'denied');
      return read(name, range);
    };
    await look();
    place.read = read;
  }

  it.each([0, 150])('is in no index, so segment %i counts again when it can be read', async (at) => {
    await snapshot(0, 'a', 0);
    await without(stream('a', 0, 300)[at], async () =>
      writeIndexes(place, await readCatalog(place), 400 * SECOND),
    );
    expect(await place.list(INDEXES)).not.toEqual([]);
    expect([await windows(), await restored(300)]).toEqual([['0-300'], [`0 ${'a'.repeat(3000)}`]]);
  });

  it('may be archive.json', async () => {
    await snapshot(0, 'a', 0);
    await without('archive.json', async () => {
      expect(await readCatalog(place)).toMatchObject({
        archive,
        manifests: [{ atMs: 0 }],
        problems: [{ name: 'archive.json' }],
      });
    });
  });
});

it('a moment has the writes of earlier moments, although a checkpoint of a late replica lacks them', async () => {
  await snapshot(0, 'a', 0);
  stream('a', 0, 3);
  segment(9, [shard('a', 12)], [shard('a', 12)]);
  expect(await restored(Infinity)).toEqual([`0 ${'a'.repeat(30)}`]);
});

it('the times of an archive go on while the clock of the machine is behind them', async () => {
  await snapshot(100, 'a', 0);
  let nowMs = 90 * SECOND;
  const clock = archiveClock(
    { nowMs: () => nowMs, monotonicMs: () => nowMs, utcOffsetMs: () => 0 },
    await readCatalog(place),
  );
  const times = [90, 100, 120].map((second) => ((nowMs = second * SECOND), clock.nowMs()));
  expect(times).toEqual([100_001, 105_001, 120_000]);
});

describe('retention', () => {
  const keep = async (seconds: number, nowSecond: number) =>
    deleteExpired(place, await readCatalog(place), {
      system: '',
      nowMs: nowSecond * SECOND,
      keepMs: seconds * SECOND,
    });

  it('keeps the snapshot and the stream that the oldest kept moment needs', async () => {
    for (const second of [0, 120, 240]) await snapshot(second, 'a', 10 * second);
    stream('a', 0, 250);
    await writeIndexes(place, await readCatalog(place), 170 * SECOND);
    expect(await keep(50, 250)).toMatchObject({ snapshots: 1, segments: 119 });
    expect([await windows(), await restored(200)]).toEqual([['120-250'], [`1200 ${'a'.repeat(800)}`]]);
    expect(await place.list(INDEXES)).toEqual([]);
  });

  it('goes on after a refused deletion, and keeps the stream of a snapshot that stays', async () => {
    const ids = await Promise.all([0, 10, 20, 30].map((second) => snapshot(second, 'a', 10 * second)));
    stream('a', 0, 40);
    const remove = place.remove.bind(place);
    place.remove = (name) =>
      name === manifestName(ids[1]) ? Promise.reject(new BackupError('PLACE', 'denied')) : remove(name);
    expect(await keep(5, 40)).toMatchObject({
      snapshots: 2,
      segments: 9,
      refusal: expect.stringContaining('denied'),
    });
    expect([await windows(), await restored(12)]).toEqual([['10-40'], [`100 ${'a'.repeat(20)}`]]);
  });

  it('keeps the stream behind the snapshot of a replica that lagged', async () => {
    await snapshot(0, 'a', 0);
    await snapshot(5, 'a', 20);
    stream('a', 0, 9);
    await keep(1, 9);
    expect([await restored(9), (await place.list(SEGMENTS)).length]).toEqual([[`20 ${'a'.repeat(70)}`], 7]);
  });

  it('keeps the last backup that has its files, however old, and deletes files without a manifest after a day', async () => {
    const [, last, lost] = await Promise.all([1, 2, 3].map((second) => snapshot(second, 'a', second)));
    await place.remove(snapshotName(lost, 'dump.rdb'));
    const [cutOff, running] = [idOf(4000, 'a'), idOf(999_000 * SECOND, 'a')];
    for (const id of [cutOff, running]) await writeSnapshot(place, id, 'dump.rdb', []);
    await keep(1, 1_000_000);
    expect(await place.list(SNAPSHOTS)).toEqual([
      ...[
        snapshotName(last, 'dump.rdb'),
        manifestName(last),
        manifestName(lost),
        snapshotName(running, 'dump.rdb'),
      ],
    ]);
  });
});

describe('after the loss of objects', () => {
  let ids: string[];
  beforeEach(async () => {
    ids = [await snapshot(0, 'a', 0), await snapshot(60, 'a', 600), await snapshot(130, 'a', 1300)];
    stream('a', 0, 120);
    await writeIndexes(place, await readCatalog(place), 1000 * SECOND);
    stream('a', 120, 140);
  });

  async function lose(pattern: RegExp, most = Infinity): Promise<void> {
    const names = (await place.list('')).filter((name) => pattern.test(name));
    expect(names).not.toEqual([]);
    for (const name of names.slice(0, most)) await place.remove(name);
  }

  it.each<[string, RegExp, number, number[]]>([
    ['archive.json', /^archive/, 1, [0, 1, 2]],
    ['an index', /^index/, 1, [0, 1, 2]],
    ['a segment of an index', /^stream/, 1, [0, 1, 2]],
    ['a later segment', /000215.*segment/, 1, [0, 1, 2]],
    ['all but the snapshots', /^(?!snapshots)/, Infinity, [0, 1, 2]],
    ['a manifest', /manifest/, 1, [1, 2]],
    ['a file', /000210.*rdb/, 1, [0, 1]],
    ['all older objects', /^archive|T0000\d\d/, Infinity, [1, 2]],
  ])('each whole backup is found without %s', async (_title, pattern, most, left) => {
    await lose(pattern, most);
    const catalog = await readRestorable(place);
    const plans = await Promise.all(catalog.manifests.map(({ atMs }) => planRestore(place, catalog, atMs)));
    expect(plans.map(({ parts }) => ids.indexOf(parts[0].snapshot.id))).toEqual(left);
  });

  it('a moment that is lost names the whole backup before it', async () => {
    await lose(/000110.*segment/);
    await expect(restored(80)).rejects.toThrow('you can choose 1970-01-01T00:01:00.000Z');
  });

  it('another kind of system does not get the place', async () => {
    await lose(/^archive/);
    await expect(openArchive(machine, place, { kind: 'cluster', name: null })).rejects.toThrow(
      'a separate location',
    );
  });

  it('a truncated backup replaces no older one', async () => {
    const name = (await place.list('snapshots/')).findLast((each) => each.endsWith('.rdb'))!;
    await place.remove(name);
    await place.create(name, Buffer.from('R'));
    await deleteExpired(place, await readCatalog(place), { system: '', keepMs: SECOND, nowMs: 900 * SECOND });
    expect((await readRestorable(place)).manifests.map(({ id }) => id)).toEqual([ids[1]]);
  });

  it('a manifest without its file expires', async () => {
    await lose(/rdb/, 1);
    await deleteExpired(place, await readCatalog(place), { system: '', keepMs: SECOND, nowMs: 140 * SECOND });
    expect((await readRestorable(place)).problems).toEqual([]);
  });
});
