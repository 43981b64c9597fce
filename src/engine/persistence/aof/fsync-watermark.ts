/**
 * The watermark of an AOF: how many bytes of each increment were synced. A truncated AOF is still a valid one, so only this record shows
 * that it has lost writes.
 *
 * The file is a lower bound. It is written after the AOF's fsync and needs none itself, but it must be durably removed before the AOF is
 * truncated on purpose. It is overwritten in place, which also works on a full disk.
 */
import { dirname } from 'node:path';
import * as v from 'valibot';
import { count, parseJson, type Shaped } from '../../../base/platform/json-schemas.js';
import type { Disk, FileHandle, FileTimes } from '../../../base/platform/platform.js';
import { textFromBytes } from '../../../base/resp/ascii.js';
import { EMPTY_CHECKSUM, extendChecksum, formatChecksum } from './checksum.js';
import { isEmptyManifest, aofPathPrefix, type AofFile, type Manifest } from './manifest.js';

const LOST_WRITES = 'The AOF has lost synced writes';

const watermarkShape = v.object({
  /** The identity of the directory. In a copy of a running server's files the watermark may be newer than the AOF. */
  directory: v.string(),
  /** The identity of this file, and the times of the base. They expose a copy that is put back into the same directory. */
  file: v.optional(v.string()),
  baseTimes: v.optional(v.object({ modifiedMs: v.number(), changedMs: v.number() })),
  baseSequence: count,
  /** Only for a base of commands. A snapshot shows by itself whether it is complete. */
  baseBytes: v.optional(count),
  increments: v.array(v.object({ sequence: count, syncedBytes: count })),
  /** The last write that this server has acknowledged as the master of a durable group. */
  acknowledged: v.nullable(v.object({ term: v.string(), offset: count })),
  /** Set when an operator has shortened the AOF, or has accepted that it is shorter. */
  isLossAccepted: v.optional(v.boolean()),
});

export type Watermark = Shaped<typeof watermarkShape>;
export type AcknowledgedWrite = NonNullable<Watermark['acknowledged']>;

export interface LostWrites {
  readonly text: string;
  /** Whether later increments have writes, so that the AOF is not even an earlier state of the dataset. */
  readonly isGap: boolean;
  readonly isAccepted: boolean;
  /** The files were restored from a copy of a running server, which took the watermark later than the AOF. Never with a gap. */
  readonly isRestoredCopy: boolean;
}

export class WatermarkFile {
  private open: { readonly handle: FileHandle; readonly directory: string; readonly file: string } | null =
    null;

  constructor(
    private readonly disk: Disk,
    private readonly manifestPath: () => string,
  ) {}

  get path(): string {
    return `${aofPathPrefix(this.manifestPath())}.watermark`;
  }

  /** Null if the file is missing, torn or from another directory. @throws the system's error */
  read(): Watermark | null {
    const { disk, path } = this;
    if (disk.statusSync(path) === null) return null;
    const [json, checksum] = disk.readFileSync(path).latin1Slice().split('\n');
    const watermark = checksum === checksumOf(json) ? parseJson(json, watermarkShape) : null;
    return watermark?.directory === this.directoryId ? watermark : null;
  }

  write(watermark: Omit<Watermark, 'directory' | 'file'>): void {
    this.open ??= {
      directory: this.directoryId,
      handle: this.disk.openSync(this.path, 'write'),
      file: this.fileId,
    };
    const { handle, directory, file } = this.open;
    const json = JSON.stringify({ directory, file, ...watermark });
    handle.seek(0);
    handle.writeSync(Buffer.from(`${json}\n${checksumOf(json)}\n`, 'latin1'));
  }

  /**
   * Lets the next start load the AOF as it is. The lengths stay, because its group must still not rely on it.
   * @throws the system's error
   */
  acceptLoss(): void {
    const watermark = this.read();
    if (watermark !== null) this.write({ ...watermark, isLossAccepted: true });
    this.close();
  }

  close(): void {
    this.open?.handle.close(() => undefined);
    this.open = null;
  }

  /** Removes the file durably. */
  remove(done: (error: Error | null) => void): void {
    const { disk, path } = this;
    this.close();
    if (disk.statusSync(path) === null) return done(null);
    disk.unlink(path, (error) => (error === null ? disk.syncDirectory(dirname(path), done) : done(error)));
  }

  /** Compares the files with the watermark. A missing file is left to the loader. @throws the system's error */
  findLoss(manifest: Manifest): LostWrites | null {
    const watermark = this.read();
    if (watermark === null || isEmptyManifest(manifest)) return null;
    const sizeOf = (name: string): number => this.disk.statusSync(this.pathOf(name))?.sizeBytes ?? Infinity;
    const loss = (detail: string, isGap: boolean): LostWrites => ({
      text: `${LOST_WRITES}: ${detail}`,
      isGap,
      isAccepted: watermark.isLossAccepted === true,
      isRestoredCopy: !isGap && this.isRestored(watermark, manifest),
    });
    const files = manifest.increments.map(({ name, sequence }) => ({
      name,
      sequence,
      sizeBytes: sizeOf(name),
    }));
    const { base } = manifest;
    const { baseSequence, baseBytes = 0 } = watermark;
    const isRewritten = manifest.baseSequence > baseSequence;
    if (base === null && baseSequence > 0) return loss('the manifest lacks its base', true);
    if (base?.sequence === baseSequence && sizeOf(base.name) < baseBytes)
      return loss(`${base.name} has ${sizeOf(base.name)} of ${baseBytes} bytes`, true);
    for (const { sequence, syncedBytes } of watermark.increments) {
      const file = files.find((each) => each.sequence === sequence);
      if ((file?.sizeBytes ?? (isRewritten ? Infinity : 0)) >= syncedBytes) continue;
      const detail =
        file === undefined
          ? `the manifest lacks increment ${sequence}`
          : `${file.name} has ${file.sizeBytes} of at least ${syncedBytes} bytes`;
      return loss(
        detail,
        files.some((later) => later.sequence > sequence && later.sizeBytes > 0),
      );
    }
    return null;
  }

  /**
   * The reason why an increment must not be truncated to its valid bytes, as after a crash; null if the rest may never have been synced.
   * @throws the system's error
   */
  truncationBlocker({ name, sequence }: AofFile, validBytes: number): string | null {
    const watermark = this.read();
    const syncedBytes = watermark?.increments.find((each) => each.sequence === sequence)?.syncedBytes ?? 0;
    if (validBytes >= syncedBytes || watermark?.isLossAccepted === true) return null;
    return `${LOST_WRITES}: only ${validBytes} of at least ${syncedBytes} bytes of the append only file ${name} are valid`;
  }

  /**
   * Whether the files were restored from a copy. A restore creates new files, or overwrites all of them. Only the latter changes a base,
   * which a server never writes again.
   */
  private isRestored({ file, baseSequence, baseTimes }: Watermark, { base, increments }: Manifest): boolean {
    if (file !== undefined && file !== this.fileId) return true;
    if (baseTimes === undefined || base?.sequence !== baseSequence) return false;
    const timesOf = (path: string): FileTimes | null => this.disk.timesSync?.(path) ?? null;
    const [present, watermarkTimes] = [timesOf(this.pathOf(base.name)), timesOf(this.path)];
    if (present === null || watermarkTimes === null || present.changedMs === baseTimes.changedMs)
      return false;
    if (present.modifiedMs !== baseTimes.modifiedMs) return true;
    // A copy that keeps the times looks like a change of the owner. But an AOF that was truncated is younger than its watermark.
    return increments.every(
      ({ name }) => (timesOf(this.pathOf(name))?.modifiedMs ?? Infinity) <= watermarkTimes.modifiedMs,
    );
  }

  private pathOf(name: string): string {
    return `${dirname(this.path)}/${textFromBytes(name)}`;
  }

  private get fileId(): string {
    return this.disk.identitySync(this.path)?.id ?? '';
  }

  private get directoryId(): string {
    return this.disk.identitySync(dirname(this.path))?.id ?? '';
  }
}

function checksumOf(json: string): string {
  return formatChecksum(extendChecksum(EMPTY_CHECKSUM, Buffer.from(json, 'latin1')));
}
