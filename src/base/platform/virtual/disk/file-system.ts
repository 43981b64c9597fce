/**
 * The disk of a virtual host. It survives the processes, and knows which content would survive a power failure.
 *
 * The rules are the strictest that POSIX allows: content is durable after a sync of the file, and a name (creation, rename, removal) after
 * a sync of its directory. A failed sync loses the bytes that it should have written. Creating and removing directories is durable
 * immediately. Paths are absolute and normalized. Operations throw errors like those of the system.
 */
import type { InPlaceChange } from '../../in-place-file-replacement.js';
import type { FileIdentity, FileStatus, OpenMode } from '../../platform.js';
import { drawMs, type Duration } from '../duration.js';
import type { SeededRandom } from '../seeded-random.js';
import { systemError } from '../system-error.js';
import { DirectoryEntries } from './directory-entries.js';
import { DiskFaults, type DiskOperation } from './disk-faults.js';
import { FileContent } from './file-content.js';
import { nameOf, parentOf } from './paths.js';
import { ConcurrentWriterDetector } from './concurrent-writer-detector.js';

export interface VirtualFile {
  readonly id: string;
  readonly content: FileContent;
  mode: number;
}

interface Directory {
  readonly id: string;
  /** Subdirectories are not included. */
  readonly entries: DirectoryEntries<VirtualFile>;
}

export interface FileSystemOptions {
  readonly syncLatency?: Duration;
  readonly diskLatency?: Duration;
}

export interface CrashOptions {
  /**
   * Whether a random part of the unsynced data survives: some of the appended bytes, and any subset of the
   * changes of names in an unsynced directory.
   */
  readonly torn?: boolean;
  /** Limits the data loss to this directory and those below it, because the disk serves several machines. */
  readonly within?: string;
}

const NEW_FILE_MODE = 0o644;
const DIRECTORY_MODE = 0o755;
const WRITE_BITS = 0o222;
const EXECUTE_BITS = 0o111;

export class FileSystem {
  readonly faults: DiskFaults;
  readonly writers = new ConcurrentWriterDetector();
  /** The duration of an fsync, and of other operations. May be changed at any time. */
  syncLatency: Duration;
  latency: Duration;
  /** The free space that a disk without a size reports. Only {@link faults} make that disk full. */
  freeBytes: number | null = null;
  /** The size of the disk. Only files with a name take space. */
  capacityBytes = Infinity;
  private readonly directories = new Map<string, Directory>();
  private lastId = 0;
  private boots = 0;

  constructor(
    private readonly random: SeededRandom,
    options: FileSystemOptions = {},
    /** Distinguishes this disk's files and directories from copies on other disks. */
    private readonly name = '',
  ) {
    this.faults = new DiskFaults();
    this.syncLatency = options.syncLatency ?? 0;
    this.latency = options.diskLatency ?? 0;
    this.directories.set('/', this.newDirectory());
  }

  /** The free space that the disk reports; null if it reports none. */
  get availableBytes(): number | null {
    return this.capacityBytes === Infinity ? this.freeBytes : this.unusedBytes();
  }

  /** Records a reboot of the machine, which starts with a new page cache. */
  recordBoot(): void {
    this.boots++;
    for (const { entries } of this.directories.values())
      for (const { content } of entries.files.values()) content.dropCache();
  }

  /** A power failure, by the rules at the top of this file. Open files must not be used afterwards. */
  crash(options: CrashOptions = {}): void {
    const { torn = false, within } = options;
    this.boots++;
    for (const [path, { entries }] of this.directories) {
      if (within !== undefined && path !== within && !path.startsWith(`${within}/`)) continue;
      const visible = [...entries.files.values()];
      const firstSurvives = torn && this.random.chance(0.5);
      entries.crash((index) => (index === 0 ? firstSurvives : torn && this.random.chance(0.5)));
      for (const file of new Set([...visible, ...entries.files.values()]))
        file.content.crash(torn, this.random);
    }
  }

  /**
   * A snapshot of the block device: what a power failure would leave now. The returned function rolls the disk back to it, while no
   * process runs. Files and directories keep their identities.
   */
  snapshot(): () => void {
    const saved = [...this.directories].map(([path, { id, entries }]) => {
      const files = [...entries.durableFiles].map(([name, file]) => ({
        name,
        file,
        bytes: file.content.durableBytes(),
      }));
      return { path, id, files };
    });
    return () => {
      this.recordBoot();
      this.directories.clear();
      for (const { path, id, files } of saved) {
        const restored = new Map<string, VirtualFile>();
        for (const { name, file, bytes } of files) {
          const content = new FileContent();
          content.writeAt(0, bytes);
          content.sync();
          restored.set(name, { id: file.id, content, mode: file.mode });
        }
        this.directories.set(path, { id, entries: new DirectoryEntries(restored) });
      }
    };
  }

  /** The content of a file as a byte string, or null if it does not exist. */
  text(path: string): string | null {
    return this.find(path)?.content.bytes().latin1Slice() ?? null;
  }

  /** For tests: the content that a file would have after a power failure now, or null if it would not exist. */
  durableText(path: string): string | null {
    const file = this.directories.get(parentOf(path))?.entries.durableFiles.get(nameOf(path));
    return file?.content.durableBytes().latin1Slice() ?? null;
  }

  /** For tests: creates a file and its directories, durably. */
  put(path: string, text: string, mode = NEW_FILE_MODE): void {
    this.makeDirectory(parentOf(path));
    const file = this.create(path, mode);
    file.content.truncate(0);
    file.content.writeAt(0, Buffer.from(text, 'latin1'));
    file.content.sync();
    this.directory(parentOf(path), 'open').entries.syncName(nameOf(path));
  }

  /** For tests: sets the mode. A file without write permission cannot be opened for writing. */
  setMode(path: string, mode: number): void {
    this.existing(path, 'chmod').mode = mode;
  }

  open(path: string, mode: OpenMode): VirtualFile {
    this.faults.check('open', path);
    if (mode === 'read') return this.existing(path, 'open');
    if (mode === 'create' && this.find(path) !== null) throw systemError('EEXIST', 'open', path);
    const file = mode === 'update' ? this.existing(path, 'open') : this.create(path, NEW_FILE_MODE);
    if ((file.mode & WRITE_BITS) === 0) throw systemError('EACCES', 'open', path);
    if (mode === 'write') file.content.truncate(0);
    return file;
  }

  /**
   * Writes at a position, or at the end.
   * @throws the error of a fault, after a random part of the bytes was written; ENOSPC, after the part that fits
   */
  write(path: string, file: VirtualFile, position: number | 'end', bytes: Buffer): void {
    const start = position === 'end' ? file.content.sizeBytes : position;
    try {
      this.faults.check('write', path);
    } catch (error) {
      file.content.writeAt(start, bytes.subarray(0, this.random.integer(bytes.length)));
      throw error;
    }
    const fittingBytes = file.content.sizeBytes + this.unusedBytes() - start;
    if (bytes.length <= fittingBytes) return file.content.writeAt(start, bytes);
    if (fittingBytes > 0) file.content.writeAt(start, bytes.subarray(0, fittingBytes));
    throw systemError('ENOSPC', 'write', path);
  }

  read(path: string, file: VirtualFile, position: number, maxBytes: number): Buffer {
    this.faults.check('read', path);
    return file.content.bytes(position, position + maxBytes);
  }

  sync(path: string, file: VirtualFile, startSizeBytes?: number): void {
    try {
      this.faults.check('sync', path);
    } catch (error) {
      file.content.failSync();
      throw error;
    }
    file.content.sync(startSizeBytes);
  }

  truncate(path: string, file: VirtualFile, sizeBytes: number): void {
    this.faults.check('write', path);
    file.content.truncate(sizeBytes);
  }

  /** Changes an existing file without emptying it. */
  change(path: string, change: InPlaceChange): void {
    const file = this.open(path, 'append');
    if (change.kind === 'truncate') this.truncate(path, file, change.sizeBytes);
    else this.write(path, file, change.position, change.bytes);
  }

  rename(from: string, to: string): void {
    this.faults.check('rename', from);
    if (this.directories.has(to)) throw systemError('EISDIR', 'rename', to);
    const file = this.existing(from, 'rename');
    const [source, target] = [from, to].map((path) => this.directory(parentOf(path), 'rename').entries);
    if (source === target) return target.change([nameOf(from), null], [nameOf(to), file]);
    target.change([nameOf(to), file]);
    source.change([nameOf(from), null]);
  }

  unlink(path: string): void {
    this.faults.check('unlink', path);
    this.existing(path, 'unlink');
    this.directory(parentOf(path), 'unlink').entries.change([nameOf(path), null]);
  }

  syncDirectory(path: string): void {
    this.faults.check('sync', path);
    this.directory(path, 'open').entries.sync();
  }

  makeDirectory(path: string): void {
    if (this.directories.has(path)) return;
    if (this.find(path) !== null) throw systemError('EEXIST', 'mkdir', path);
    this.faults.check('mkdir', path);
    this.makeDirectory(parentOf(path));
    this.directories.set(path, this.newDirectory());
  }

  /** Removes a directory with its contents, durably, or a file. Does nothing if neither exists. */
  removeTree(path: string): void {
    for (const directory of [...this.directories.keys()]) {
      if (directory === path || directory.startsWith(`${path}/`)) this.directories.delete(directory);
    }
    if (this.find(path) !== null) this.unlink(path);
  }

  list(path: string): string[] {
    const names = [...this.directory(path, 'scandir').entries.files.keys()];
    for (const other of this.directories.keys()) {
      if (other !== '/' && parentOf(other) === path) names.push(nameOf(other));
    }
    return names.sort();
  }

  status(path: string): FileStatus | null {
    if (this.directories.has(path)) {
      return { isFile: false, isDirectory: true, sizeBytes: 0, mode: DIRECTORY_MODE, isExecutable: false };
    }
    const file = this.find(path);
    if (file === null) return null;
    const isExecutable = (file.mode & EXECUTE_BITS) !== 0;
    return {
      isFile: true,
      isDirectory: false,
      sizeBytes: file.content.sizeBytes,
      mode: file.mode,
      isExecutable,
    };
  }

  identity(path: string): FileIdentity | null {
    const id = (this.find(path) ?? this.directories.get(path))?.id;
    return id === undefined ? null : { id, cacheId: String(this.boots) };
  }

  isWritable(path: string): boolean {
    if (this.faults.isReadOnly) return false;
    return this.directories.has(path) || ((this.find(path)?.mode ?? 0) & WRITE_BITS) !== 0;
  }

  /** Appends a log line. Faults do not apply to it, and it never fails. */
  appendLogLine(path: string, line: string): void {
    if (!this.directories.has(parentOf(path)) || this.directories.has(path)) return;
    const { content } = this.create(path, NEW_FILE_MODE);
    content.writeAt(content.sizeBytes, Buffer.from(line, 'latin1'));
  }

  drawLatencyMs(operation: DiskOperation): number {
    return drawMs(operation === 'sync' ? this.syncLatency : this.latency, this.random);
  }

  private unusedBytes(): number {
    if (this.capacityBytes === Infinity) return Infinity;
    let usedBytes = 0;
    for (const { entries } of this.directories.values())
      for (const { content } of entries.files.values()) usedBytes += content.sizeBytes;
    return Math.max(0, this.capacityBytes - usedBytes);
  }

  private newDirectory(): Directory {
    return { id: this.newId(), entries: new DirectoryEntries() };
  }

  private newId(): string {
    return `${this.name}:${++this.lastId}`;
  }

  private create(path: string, mode: number): VirtualFile {
    const existing = this.find(path);
    if (existing !== null) return existing;
    if (this.directories.has(path)) throw systemError('EISDIR', 'open', path);
    const file: VirtualFile = { id: this.newId(), content: new FileContent(), mode };
    this.directory(parentOf(path), 'open').entries.change([nameOf(path), file]);
    return file;
  }

  private find(path: string): VirtualFile | null {
    return this.directories.get(parentOf(path))?.entries.files.get(nameOf(path)) ?? null;
  }

  private existing(path: string, syscall: string): VirtualFile {
    const file = this.find(path);
    if (file !== null) return file;
    throw systemError(this.directories.has(path) ? 'EISDIR' : 'ENOENT', syscall, path);
  }

  private directory(path: string, syscall: string): Directory {
    const directory = this.directories.get(path);
    if (directory !== undefined) return directory;
    throw systemError(this.find(path) === null ? 'ENOENT' : 'ENOTDIR', syscall, path);
  }
}
