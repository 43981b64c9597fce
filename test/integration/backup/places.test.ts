/** Folders and a real S3 server keep the same promises. */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { hostname, tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { inParallel } from '../../../src/base/platform/concurrent-map.js';
import {
  openLocation,
  readAll,
  type BackupLocation,
} from '../../../src/operations/backup/backup-location.js';
import { createNodePlatform } from '../../../src/base/platform/node/index.js';
import * as sdk from '../../../src/base/platform/node/storage/aws-sdk.js';
import { withStorage } from '../../../src/base/platform/node/storage/index.js';
import { clientsFor } from '../../../src/base/platform/node/storage/s3-settings.js';
import { BUCKET, Minio } from '../../support/minio.js';
import { needs } from '../../support/programs.js';

const MB = 1024 * 1024;

async function* chunksOf(bytes: Buffer, failure?: Error): AsyncIterable<Buffer> {
  for (let at = 0; at < bytes.length; at += MB + 1) yield bytes.subarray(at, at + MB + 1);
  if (failure !== undefined) throw failure;
}

function keepsThePromises(placeOf: () => Promise<BackupLocation>): void {
  it('creates a name once, also for two writers at a time', async () => {
    const place = await placeOf();
    const created = await Promise.all(['a', 'b'].map((text) => place.create('once.json', Buffer.from(text))));
    expect([...created].sort()).toEqual([false, true]);
    expect(String(await readAll(place, 'once.json'))).toBe(created[0] ? 'a' : 'b');
  });

  it.each([0, 8 * MB, 17 * MB])('stores %i bytes, and reads them whole and in ranges', async (length) => {
    const [place, bytes] = [await placeOf(), Buffer.alloc(length, 'seven b')];
    await place.upload(`large/${length}`, chunksOf(bytes));
    expect((await readAll(place, `large/${length}`)).equals(bytes)).toBe(true);
    const start = Math.max(0, length - 10);
    expect(await readAll(place, `large/${length}`, { start, length: 100 })).toEqual(bytes.subarray(start));
  });

  it('keeps nothing of an upload whose source fails', async () => {
    const [place, failure] = [await placeOf(), new Error('cut off')];
    await expect(place.upload('cut/file', chunksOf(Buffer.alloc(9 * MB), failure))).rejects.toBe(failure);
    expect([await place.list('cut/'), await place.list('unfinished/')]).toEqual([[], []]);
    await expect(readAll(place, 'cut/file')).rejects.toMatchObject({ code: 'MISSING' });
  });

  it('lists a range of names in order, and removes a name twice without an error', async () => {
    const place = await placeOf();
    const names = ['some/a/1', 'some/a/2', 'some/b/1', 'some/b/2', 'some/c/1'];
    for (const name of [...names, 'something'].reverse()) await place.create(name, Buffer.from(name));
    expect(await place.list('some/')).toEqual(names);
    expect(await place.list('some/', 'some/a/1', 'some/b/1')).toEqual(['some/a/2', 'some/b/1']);
    await place.remove('some/c/1');
    await place.remove('some/c/1');
    expect(await place.list('some/', 'some/b/1')).toEqual(['some/b/2']);
  });
}

describe('a folder', () => {
  let directory: string;
  beforeAll(() => void (directory = mkdtempSync(join(tmpdir(), 'vedette-place-'))));
  afterAll(() => rmSync(directory, { recursive: true, force: true }));
  const placeOf = (name = 'new/folder') =>
    openLocation(withStorage(createNodePlatform()), join(directory, name));
  keepsThePromises(placeOf);

  it('has files that other users cannot read', async () => {
    await (await placeOf()).create('private', Buffer.from('data'));
    expect(statSync(join(directory, 'new/folder/private')).mode & 0o077).toBe(0);
  });

  it('removes the unfinished file of a process that has ended, and keeps that of one that runs', async () => {
    const place = await placeOf('left');
    const { pid } = spawnSync(process.execPath, ['--version']);
    const [ended, running] = [pid, process.pid].map((id) => `unfinished/ab-${id}-${hostname()}`);
    for (const name of [ended, running]) await place.create(name, Buffer.from('half'));
    await place.removeAbandoned('snapshots/', 0);
    expect(await place.list('unfinished/')).toEqual([running]);
  });

  it('names the path that cannot be written', async () => {
    writeFileSync(join(directory, 'file'), '');
    const creating = (await placeOf('file')).create('name', Buffer.from('data'));
    await expect(creating).rejects.toMatchObject({
      code: 'PLACE',
      message: expect.stringContaining('file/name: '),
    });
  });
});

describe('S3', () => {
  needs('minio');
  const PREFIX = "a b/ü&+(x)'";
  let minio: Minio;
  beforeAll(async () => void (minio = await Minio.start()), 90_000);
  afterAll(() => minio?.close());
  const placeOf = (changes = {}, bucket = BUCKET) =>
    openLocation(withStorage(minio.platform(changes)), `s3://${bucket}/${PREFIX}/`);
  keepsThePromises(placeOf);

  it('lists more names than a page has', async () => {
    const place = await placeOf();
    const names = Array.from({ length: 1005 }, (_, index) => `many/${1000 + index}`);
    await inParallel(names, 16, (name) => place.create(name, Buffer.from('x')));
    expect(await place.list('many/', names[0])).toEqual(names.slice(1));
  }, 120_000);

  it('aborts an abandoned upload only when it is old', async () => {
    const [place, [client]] = [
      await placeOf(),
      await clientsFor(sdk, minio.environment, BUCKET, expect.fail),
    ];
    const key = `${PREFIX}/left`;
    const uploads = async () =>
      (await client.send(new sdk.ListMultipartUploadsCommand({ Bucket: BUCKET, Prefix: key }))).Uploads ?? [];
    await client.send(new sdk.CreateMultipartUploadCommand({ Bucket: BUCKET, Key: key }));
    // MinIO lists uploads only for a whole key.
    await place.removeAbandoned('left', Date.now() - 600_000);
    expect(await uploads()).toHaveLength(1);
    await place.removeAbandoned('left', Date.now() + 600_000);
    expect(await uploads()).toEqual([]);
  });

  it('tells a wrong secret, a missing bucket and missing keys apart, and shows no secret', async () => {
    const messageOf = (place: Promise<BackupLocation>) =>
      place.then((opened) => readAll(opened, 'x')).then(String, String);
    expect(await messageOf(placeOf({ AWS_SECRET_ACCESS_KEY: 'wrong-secret' }))).toMatch(
      /\(SignatureDoesNotMatch\)$/,
    );
    expect(await messageOf(placeOf({}, 'absent'))).toMatch(/\(NoSuchBucket\)$/);
    expect(await messageOf(placeOf({ AWS_ACCESS_KEY_ID: '' }))).toMatch(
      /needs the variables AWS_ACCESS_KEY_ID/,
    );
    expect(await messageOf(placeOf({ AWS_SESSION_TOKEN: 'line\nbreak' }))).toMatch(
      /has an invalid character$/,
    );
  });
});
