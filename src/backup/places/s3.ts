/** A prefix in a bucket of an S3 server as a place. */
import type { Platform } from '../../platform/platform.js';
import { BackupError } from '../errors.js';
import type { ByteRange, Place } from './place.js';
import { elementsIn, S3Client, textIn } from './s3-client.js';

/** An object is read in blocks, so a broken connection costs one block. */
const BLOCK_BYTES = 8 * 1024 * 1024;
const PARTS_AT_ONCE = 3;

/** The size is not known in advance, and an upload has at most 10 000 parts. Growing parts hold 8 TB. */
export function partBytes(index: number): number {
  return BLOCK_BYTES * 2 ** Math.floor(index / 1000);
}

export class S3Place implements Place {
  readonly description: string;
  private readonly client: S3Client;
  private readonly prefix: string;

  /** @throws BackupError */
  constructor(platform: Pick<Platform, 'timers' | 'processes'>, text: string) {
    const [bucket, ...folders] = text.slice('s3://'.length).split('/');
    if (!/^\w[\w.-]*$/.test(bucket) || folders.some((folder) => /^\.\.?$/.test(folder)))
      throw new BackupError('PLACE', 'A place in S3 is s3://BUCKET/PREFIX.');
    this.prefix = folders.map((folder) => (folder === '' ? '' : `${folder}/`)).join('');
    this.description = `s3://${bucket}/${this.prefix}`.slice(0, -1);
    this.client = new S3Client(platform, bucket);
  }

  async list(folder: string, after = '', through?: string): Promise<string[]> {
    const { prefix } = this;
    const names: string[] = [];
    let page: Record<string, string> = after === '' ? {} : { 'start-after': prefix + after };
    for (;;) {
      const query = { 'list-type': '2', prefix: prefix + folder, ...page };
      const xml = (await this.client.send({ method: 'GET', key: '', query })).body.toString();
      if (!xml.includes('<ListBucketResult'))
        throw new BackupError('PLACE', `${this.description}: the server does not answer like S3.`);
      for (const entry of elementsIn(xml, 'Contents')) {
        const name = (textIn(entry, 'Key') ?? '').slice(prefix.length);
        if (through !== undefined && name > through) return names;
        if (name > after) names.push(name);
      }
      const token = textIn(xml, 'NextContinuationToken');
      if (textIn(xml, 'IsTruncated') !== 'true' || token === null) return names;
      page = { 'continuation-token': token };
    }
  }

  async *read(name: string, range?: ByteRange): AsyncIterable<Buffer> {
    let at = range?.start ?? 0;
    const end = at + (range?.length ?? Infinity);
    while (at < end) {
      const length = Math.min(BLOCK_BYTES, end - at);
      const { status, code, body } = await this.client.send({
        method: 'GET',
        key: this.prefix + name,
        headers: { range: `bytes=${at}-${at + length - 1}` },
        workBytes: length,
        expected: ['NoSuchKey', 'InvalidRange'],
      });
      if (code === 'NoSuchKey') throw new BackupError('MISSING', `${this.description}/${name} is missing.`);
      if (code !== null) return;
      const isWhole = status === 200;
      yield isWhole ? body.subarray(at, end) : body;
      if (isWhole || body.length < length) return;
      at += length;
    }
  }

  async create(name: string, body: Buffer): Promise<boolean> {
    const request = { method: 'PUT', key: this.prefix + name, body } as const;
    const expected = ['PreconditionFailed', 'NotImplemented'];
    const { code } = await this.client.send({ ...request, headers: { 'if-none-match': '*' }, expected });
    if (code !== 'NotImplemented') return code === null;
    if ((await this.list(name)).includes(name)) return false;
    await this.client.send(request);
    return true;
  }

  async upload(name: string, bytes: AsyncIterable<Buffer>): Promise<void> {
    const { client } = this;
    const key = this.prefix + name;
    const tags: Promise<string>[] = [];
    let uploadId: string | null = null;
    try {
      for await (const body of partsOf(bytes)) {
        if (tags.length === 0 && body.length < partBytes(0)) {
          await client.send({ method: 'PUT', key, body });
          return;
        }
        uploadId ??= await this.beginUpload(key);
        const query = { partNumber: String(tags.length + 1), uploadId };
        const tag = client
          .send({ method: 'PUT', key, query, body })
          .then(({ headers }) => headers.get('etag') ?? '');
        // The failure is thrown when the part is awaited.
        tag.catch(() => undefined);
        tags.push(tag);
        await tags.at(-PARTS_AT_ONCE);
      }
      await this.completeUpload(key, uploadId ?? '', await Promise.all(tags));
    } catch (error) {
      await Promise.allSettled(tags);
      // If this fails too, removeAbandoned frees the parts later.
      if (uploadId !== null) await Promise.allSettled([this.abortUpload(key, uploadId)]);
      throw error;
    }
  }

  async remove(name: string): Promise<void> {
    await this.client.send({ method: 'DELETE', key: this.prefix + name, expected: ['NoSuchKey'] });
  }

  async removeAbandoned(folder: string, beforeMs: number): Promise<void> {
    const query = { uploads: '', prefix: this.prefix + folder };
    // Without the right to list uploads, a lifecycle rule of the bucket has to remove them.
    const { body } = await this.client.send({
      method: 'GET',
      key: '',
      query,
      expected: ['AccessDenied', 'NotImplemented'],
    });
    for (const upload of elementsIn(body.toString(), 'Upload')) {
      const [key, uploadId, initiated] = ['Key', 'UploadId', 'Initiated'].map(
        (name) => textIn(upload, name) ?? '',
      );
      if (key.startsWith(query.prefix) && Date.parse(initiated) < beforeMs)
        await this.abortUpload(key, uploadId);
    }
  }

  private async beginUpload(key: string): Promise<string> {
    const { body } = await this.client.send({ method: 'POST', key, query: { uploads: '' } });
    return textIn(body.toString(), 'UploadId') ?? '';
  }

  private async completeUpload(key: string, uploadId: string, tags: readonly string[]): Promise<void> {
    const parts = tags.map((tag, at) => `<Part><PartNumber>${at + 1}</PartNumber><ETag>${tag}</ETag></Part>`);
    const body = Buffer.from(`<CompleteMultipartUpload>${parts.join('')}</CompleteMultipartUpload>`);
    await this.client.send({ method: 'POST', key, query: { uploadId }, body, workBytes: 4 * BLOCK_BYTES });
  }

  private async abortUpload(key: string, uploadId: string): Promise<void> {
    await this.client.send({ method: 'DELETE', key, query: { uploadId }, expected: ['NoSuchUpload'] });
  }
}

/** Yields at least one part. Only the last one is shorter than {@link partBytes}. */
async function* partsOf(bytes: AsyncIterable<Buffer>): AsyncIterable<Buffer> {
  let [index, filled] = [0, 0];
  let part = Buffer.allocUnsafe(partBytes(index));
  for await (const chunk of bytes) {
    for (let at = 0; at < chunk.length;) {
      const copied = chunk.copy(part, filled, at);
      at += copied;
      filled += copied;
      if (filled < part.length) break;
      yield part;
      part = Buffer.allocUnsafe(partBytes(++index));
      filled = 0;
    }
  }
  if (filled > 0 || index === 0) yield part.subarray(0, filled);
}
