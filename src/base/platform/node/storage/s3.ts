/** A prefix in a bucket of an S3 server as a storage. It keeps to what AWS, R2, B2, GCS and MinIO have in common. */
import { createHash } from 'node:crypto';
import { StorageError, type ByteRange, type Storage } from '../../backup-storage.js';
import { MIB } from '../../units.js';
import { notFromS3, S3Failure, S3Requests, ignoringResponses, type S3Platform } from './s3-requests.js';

/** An object is read in blocks, so a broken connection costs one block. */
const BLOCK_BYTES = 8 * MIB;
const MAX_CONCURRENT_PARTS = 3;
/**
 * If a part takes longer than this, parts are uploaded one at a time. Concurrent parts would all finish together, and the source would wait
 * long for that.
 */
const QUICK_PART_MS = 4000;
const EQUAL_PARTS = 9000;

interface Encryption {
  readonly ServerSideEncryption?: 'AES256' | 'aws:kms';
  readonly SSEKMSKeyId?: string;
}

/**
 * R2 wants all parts but the last of one size, and an upload has at most 10 000 parts. Equal parts hold four times the expected
 * size. Only beyond that do they grow.
 */
export function partBytes(index: number, expectedBytes: number): number {
  const equalBytes = Math.max(BLOCK_BYTES, Math.ceil((4 * expectedBytes) / EQUAL_PARTS / MIB) * MIB);
  return index < EQUAL_PARTS
    ? equalBytes
    : Math.min(2048 * MIB, equalBytes * 2 ** Math.ceil((index + 1 - EQUAL_PARTS) / 100));
}

export class S3Storage implements Storage {
  readonly description: string;
  private readonly requests: S3Requests;
  private readonly bucket: string;
  private readonly prefix: string;
  /** B2 and older servers have no conditional writes. */
  private supportsConditionalWrites = true;
  private hasVersions = false;
  /** The headers that the bucket's policy may demand. The last accepted ones come first. */
  private encryptions: readonly Encryption[];

  /** @throws StorageError */
  constructor(
    private readonly platform: S3Platform,
    text: string,
    ending?: AbortSignal,
  ) {
    const [bucket, ...directories] = text.slice('s3://'.length).split('/');
    if (!/^\w[\w.-]*$/.test(bucket) || directories.some((directory) => /^\.\.?$/.test(directory)))
      throw new StorageError('failed', 'An S3 backup location is s3://BUCKET/PREFIX.');
    this.bucket = bucket;
    this.prefix = directories.map((directory) => (directory === '' ? '' : `${directory}/`)).join('');
    this.description = `s3://${bucket}/${this.prefix}`.slice(0, -1);
    this.requests = new S3Requests(platform, bucket, this.prefix, ending);
    const key = platform.processes.environment.VEDETTE_S3_KMS_KEY?.trim();
    this.encryptions = key
      ? [{ ServerSideEncryption: 'aws:kms', SSEKMSKeyId: key }]
      : [{}, { ServerSideEncryption: 'AES256' }, { ServerSideEncryption: 'aws:kms' }];
  }

  async list(directory: string, after = '', through?: string): Promise<string[]> {
    const { prefix } = this;
    const names: string[] = [];
    let page: object = after === '' ? {} : { StartAfter: prefix + after };
    for (;;) {
      const input = { Bucket: this.bucket, Prefix: prefix + directory, ...page };
      const response = await this.requests.send(input.Prefix, ({ sdk, client, options }) =>
        client.send(new sdk.ListObjectsV2Command(input), options),
      );
      if ((response.Name ?? response.KeyCount ?? response.IsTruncated) === undefined)
        throw new StorageError('failed', `${this.description}: the server does not answer like S3.`);
      for (const { Key = '' } of response.Contents ?? []) {
        const name = Key.slice(prefix.length);
        if (through !== undefined && name > through) return names;
        if (name > after) names.push(name);
      }
      if (response.IsTruncated !== true) return names;
      if (response.NextContinuationToken === undefined)
        throw new StorageError('failed', `${this.description}: the server cuts its listing off.`);
      page = { ContinuationToken: response.NextContinuationToken };
    }
  }

  async *read(name: string, range?: ByteRange): AsyncIterable<Buffer> {
    let at = range?.start ?? 0;
    const end = at + (range?.length ?? Infinity);
    while (at < end) {
      const length = Math.min(BLOCK_BYTES, end - at);
      const block = await this.readBlock(name, at, length).catch((error: unknown) => {
        if (error instanceof S3Failure && error.code === 'NoSuchKey')
          throw new StorageError('missing', `${this.description}/${name} is missing.`);
        return ignoringResponses(416)(error);
      });
      if (block === null) return;
      yield block.isComplete ? block.bytes.subarray(at, end) : block.bytes;
      if (block.isComplete || block.bytes.length < length) return;
      at += length;
    }
  }

  async create(name: string, bytes: Buffer, isExclusiveName = false): Promise<boolean> {
    if (this.supportsConditionalWrites) {
      try {
        await this.put(name, bytes, '*');
        return true;
      } catch (error) {
        if (error instanceof S3Failure && error.status === 412) return false;
        // Providers refuse a conditional write with various codes. A success without the condition shows that it was the reason.
        ignoringResponses(400, 501)(error);
      }
    }
    if (!isExclusiveName && (await this.sizeOf(name)) !== null) return false;
    await this.put(name, bytes);
    this.supportsConditionalWrites = false;
    return true;
  }

  async upload(name: string, bytes: AsyncIterable<Buffer>, expectedBytes = 0): Promise<void> {
    const { clock } = this.platform;
    const tags: Promise<string>[] = [];
    let uploadId: string | undefined;
    let [sizeBytes, concurrency] = [0, 1];
    try {
      for await (const body of partsOf(bytes, expectedBytes)) {
        if (tags.length === 0 && body.length < partBytes(0, expectedBytes)) return await this.put(name, body);
        uploadId ??= await this.beginUpload(name);
        sizeBytes += body.length;
        const startMs = clock.monotonicMs();
        const tag = this.uploadPart(name, uploadId, tags.length + 1, body);
        // The failure is thrown when the part is awaited.
        tag.then(
          () => (concurrency = clock.monotonicMs() - startMs < QUICK_PART_MS ? MAX_CONCURRENT_PARTS : 1),
          () => undefined,
        );
        tags.push(tag);
        await Promise.all(tags.slice(-MAX_CONCURRENT_PARTS, tags.length - concurrency + 1));
      }
      await this.completeUpload(name, uploadId, await Promise.all(tags), sizeBytes);
    } catch (error) {
      await Promise.allSettled(tags);
      // If this fails too, removeAbandoned frees the parts later.
      if (uploadId !== undefined) await Promise.allSettled([this.abortUpload(this.prefix + name, uploadId)]);
      throw error;
    }
  }

  async remove(name: string): Promise<void> {
    const input = this.objectOf(name);
    const response = await this.requests
      .send(input.Key, ({ sdk, client, options }) => client.send(new sdk.DeleteObjectCommand(input), options))
      .catch(ignoringResponses('NoSuchKey'));
    this.hasVersions ||= response?.DeleteMarker === true;
  }

  keepsVersions(): boolean {
    return this.hasVersions;
  }

  async removeAbandoned(directory: string, beforeMs: number): Promise<void> {
    const input = { Bucket: this.bucket, Prefix: this.prefix + directory };
    // Without the right to list uploads, a lifecycle rule of the bucket has to remove them.
    const response = await this.requests
      .send(input.Prefix, ({ sdk, client, options }) =>
        client.send(new sdk.ListMultipartUploadsCommand(input), options),
      )
      .catch(ignoringResponses(403, 501));
    for (const { Key = '', UploadId, Initiated } of response?.Uploads ?? [])
      if (Key.startsWith(input.Prefix) && Number(Initiated) < beforeMs) await this.abortUpload(Key, UploadId);
  }

  private objectOf(name: string): { Bucket: string; Key: string } {
    return { Bucket: this.bucket, Key: this.prefix + name };
  }

  private readBlock(
    name: string,
    at: number,
    length: number,
  ): Promise<{ bytes: Buffer; isComplete: boolean }> {
    const input = { ...this.objectOf(name), Range: `bytes=${at}-${at + length - 1}` };
    return this.requests.send(input.Key, async ({ sdk, client, options, onProgress }) => {
      const { Body, $metadata } = await client.send(new sdk.GetObjectCommand(input), options);
      const chunks: Buffer[] = [];
      for await (const chunk of Body as AsyncIterable<Buffer>) {
        chunks.push(chunk);
        onProgress();
      }
      return { bytes: Buffer.concat(chunks), isComplete: $metadata.httpStatusCode === 200 };
    });
  }

  private async sizeOf(name: string): Promise<number | null> {
    const input = this.objectOf(name);
    const response = await this.requests
      .send(input.Key, ({ sdk, client, options }) => client.send(new sdk.HeadObjectCommand(input), options))
      .catch(ignoringResponses(404));
    return response === null ? null : (response.ContentLength ?? 0);
  }

  /**
   * Checks the size by reading the last byte, because a gateway may change the length in the response to HEAD. False if the size cannot be
   * confirmed.
   */
  private async isStored(name: string, sizeBytes: number): Promise<boolean> {
    try {
      const { bytes, isComplete } = await this.readBlock(name, sizeBytes - 1, 2);
      return bytes.length === (isComplete ? sizeBytes : 1);
    } catch (error) {
      if (error instanceof S3Failure) return false;
      throw error;
    }
  }

  /** A policy that demands an encryption header responds like any other denial, so only an attempt with the header reveals the reason. */
  private async withEncryption<Result>(write: (headers: Encryption) => Promise<Result>): Promise<Result> {
    let denial: S3Failure | undefined;
    for (const headers of this.encryptions) {
      try {
        const result = await write(headers);
        this.encryptions = [headers, ...this.encryptions.filter((other) => other !== headers)];
        return result;
      } catch (error) {
        if (error instanceof S3Failure && error.code === 'AccessDenied') denial ??= error;
        else if (denial === undefined) throw error;
        // The provider does not know the header.
        else ignoringResponses(400, 501)(error);
      }
    }
    throw denial;
  }

  private async put(name: string, body: Buffer, condition?: '*'): Promise<void> {
    const input = { ...this.objectOf(name), ...checked(body), IfNoneMatch: condition };
    await this.withEncryption((headers) =>
      this.requests.send(
        input.Key,
        async ({ sdk, client, options }) => {
          const { ETag } = await client.send(new sdk.PutObjectCommand({ ...input, ...headers }), options);
          // Without an ETag, only the object itself shows that it is stored.
          if (ETag === undefined && (await this.sizeOf(name)) !== body.length) notFromS3();
        },
        body.length,
      ),
    );
  }

  private beginUpload(name: string): Promise<string> {
    const input = this.objectOf(name);
    return this.withEncryption((headers) =>
      this.requests.send(
        input.Key,
        async ({ sdk, client, options }) =>
          (await client.send(new sdk.CreateMultipartUploadCommand({ ...input, ...headers }), options))
            .UploadId ?? notFromS3(),
      ),
    );
  }

  private uploadPart(name: string, uploadId: string, number: number, body: Buffer): Promise<string> {
    const input = { ...this.objectOf(name), ...checked(body), UploadId: uploadId, PartNumber: number };
    return this.requests.send(
      input.Key,
      async ({ sdk, client, options }) =>
        (await client.send(new sdk.UploadPartCommand(input), options)).ETag ?? notFromS3(),
      body.length,
    );
  }

  private async completeUpload(
    name: string,
    uploadId: string | undefined,
    tags: readonly string[],
    sizeBytes: number,
  ): Promise<void> {
    const parts = tags.map((tag, at) => ({ ETag: tag, PartNumber: at + 1 }));
    const input = { ...this.objectOf(name), UploadId: uploadId, MultipartUpload: { Parts: parts } };
    const workBytes = Math.min(sizeBytes / 16, 16 * BLOCK_BYTES);
    try {
      await this.requests.send(
        input.Key,
        async ({ sdk, client, options }) => {
          const { ETag } = await client.send(new sdk.CompleteMultipartUploadCommand(input), options);
          if (ETag === undefined && !(await this.isStored(name, sizeBytes))) notFromS3();
        },
        workBytes,
      );
    } catch (error) {
      // After an attempt whose reply was lost, the upload is gone and the object is there.
      if (!(error instanceof S3Failure) || !(await this.isStored(name, sizeBytes))) throw error;
    }
  }

  private async abortUpload(key: string, uploadId: string | undefined): Promise<void> {
    const input = { Bucket: this.bucket, Key: key, UploadId: uploadId };
    await this.requests
      .send(key, ({ sdk, client, options }) =>
        client.send(new sdk.AbortMultipartUploadCommand(input), options),
      )
      .catch(ignoringResponses('NoSuchUpload'));
  }
}

function checked(body: Buffer): { Body: Buffer; ContentMD5: string } {
  return { Body: body, ContentMD5: createHash('md5').update(body).digest('base64') };
}

/** Yields at least one part. Only the last one is shorter than {@link partBytes}. */
async function* partsOf(bytes: AsyncIterable<Buffer>, expectedBytes: number): AsyncIterable<Buffer> {
  let [index, filled] = [0, 0];
  let part = Buffer.allocUnsafe(partBytes(index, expectedBytes));
  for await (const chunk of bytes) {
    for (let at = 0; at < chunk.length;) {
      const copied = chunk.copy(part, filled, at);
      at += copied;
      filled += copied;
      if (filled < part.length) break;
      yield part;
      part = Buffer.allocUnsafe(partBytes(++index, expectedBytes));
      filled = 0;
    }
  }
  if (filled > 0 || index === 0) yield part.subarray(0, filled);
}
