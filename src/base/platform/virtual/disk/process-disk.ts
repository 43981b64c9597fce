/**
 * The Disk of a process whose files are in memory. Each operation takes some time, is then applied, and then calls back. If the process
 * dies meanwhile, the operation is not applied. Blocking operations are applied immediately and keep the process busy for their duration.
 */
import type {
  Disk,
  FileHandle,
  FileIdentity,
  FileStatus,
  NewContent,
  OpenMode,
  Processes,
  Randomness,
} from '../../platform.js';
import { isRenameRefusal, isText, stepsInPlace } from '../../in-place-file-replacement.js';
import { bytesFor, bytesInPlace } from '../../file-replacement-content.js';
import { replacementPrefix, temporaryPath, UNIQUE_DIGITS } from '../../temporary-paths.js';
import type { DiskOperation } from './disk-faults.js';
import { VirtualFileHandle } from './file-handle.js';
import type { FileSystem } from './file-system.js';
import { parentOf, resolvePath } from './paths.js';

type Done = (error: NodeJS.ErrnoException | null) => void;

const NOTHING = Buffer.alloc(0);

interface DiskStep {
  readonly operation: DiskOperation;
  readonly run: () => void;
}

export interface DiskOwner {
  readonly name: string;
  readonly isAlive: boolean;
  readonly random: Randomness;
  readonly processes: Pick<Processes, 'workingDirectory' | 'pid'>;
  /** Runs an effect outside of the process's code, so that a pause does not delay it. */
  afterDelay(delayMs: number, effect: () => void): void;
  /** Runs code of the process as soon as possible. */
  post(run: () => void): void;
  /** Keeps the process busy for this time. */
  stall(ms: number): void;
  /** Stop and continue the process for a blocking operation that hangs. Absent for a disk that never hangs. */
  pause?(): void;
  resume?(): void;
}

class ProcessEndedError extends Error {
  override readonly name = 'ProcessEndedError';

  constructor(readonly owner: DiskOwner) {
    super(`process ${owner.name} has ended`);
  }
}

/** Whether the error only stops code that a real process would not have reached, because its exit does not return. */
export function isAfterExitOf(owner: DiskOwner, error: unknown): boolean {
  return error instanceof ProcessEndedError && error.owner === owner;
}

export class ProcessDisk implements Disk {
  constructor(
    private readonly owner: DiskOwner,
    private readonly system: FileSystem,
  ) {}

  open(
    path: string,
    mode: OpenMode,
    callback: (error: NodeJS.ErrnoException | null, file: FileHandle | null) => void,
  ): void {
    this.perform('open', () => this.openNow(path, mode), callback);
  }

  readFile(path: string, callback: (error: NodeJS.ErrnoException | null, bytes: Buffer) => void): void {
    this.perform(
      'read',
      () => this.read(path),
      (error, bytes) => callback(error, bytes ?? NOTHING),
    );
  }

  rename(from: string, to: string, callback: Done): void {
    this.perform(
      'rename',
      () => this.system.rename(this.absolutePath(from), this.absolutePath(to)),
      callback,
    );
  }

  unlink(path: string, callback: Done): void {
    this.perform('unlink', () => this.system.unlink(this.absolutePath(path)), callback);
  }

  removeTree(path: string, callback: Done): void {
    this.perform('unlink', () => this.system.removeTree(this.absolutePath(path)), callback);
  }

  syncDirectory(path: string, callback: Done): void {
    this.perform(
      'sync',
      () => this.system.syncDirectory(this.absolutePath(path)),
      callback,
      this.absolutePath(path),
    );
  }

  replaceFile(path: string, given: NewContent, mode: number, done: Done): void {
    const where = this.absolutePath(path);
    const endWriting = this.system.writers.begin(where, where, this.owner);
    const callback: Done = (error) => {
      endWriting();
      done(error);
    };
    const content = typeof given === 'function' ? given : Buffer.from(given);
    this.performAll(where, this.replacementSteps(where, content, mode), (refusal) => {
      if (refusal === null || !this.mayReplaceInPlace(where, content, refusal)) {
        callback(refusal);
        return;
      }
      const { error, result } = attempt(() => this.stepsInPlace(where, content));
      if (result === null) callback(error);
      else this.performAll(where, result, callback);
    });
  }

  openSync(path: string, mode: OpenMode): FileHandle {
    return this.block('open', () => this.openNow(path, mode));
  }

  readFileSync(path: string): Buffer {
    return this.block('read', () => this.read(path));
  }

  readPartSync(path: string, offset: number, maxBytes: number): Buffer {
    return this.readFileSync(path).subarray(offset, offset + maxBytes);
  }

  replaceFileSync(path: string, content: NewContent, mode: number): void {
    const where = this.absolutePath(path);
    const endWriting = this.system.writers.begin(where, where, this.owner);
    try {
      this.blockWhileHanging(where);
      this.blockForAll(this.replacementSteps(path, content, mode));
    } catch (error) {
      if (!this.mayReplaceInPlace(path, content, error as NodeJS.ErrnoException)) throw error;
      this.blockForAll(this.stepsInPlace(path, content));
    } finally {
      endWriting();
    }
  }

  publishFileSync(from: string, path: string): void {
    const { system } = this;
    const [temporary, target] = [this.absolutePath(from), this.absolutePath(path)];
    this.blockWhileHanging(target);
    this.block('sync', () => system.sync(temporary, system.open(temporary, 'read')));
    this.block('rename', () => system.rename(temporary, target));
    this.block('sync', () => system.syncDirectory(parentOf(target)));
  }

  writeFileSync(path: string, bytes: Buffer): void {
    this.block('write', () => this.writeEntireFile(path, 'write', bytes));
  }

  appendFileSync(path: string, bytes: Buffer): void {
    this.block('write', () => this.writeEntireFile(path, 'append', bytes));
  }

  unlinkSync(path: string): void {
    this.block('unlink', () => this.system.unlink(this.absolutePath(path)));
  }

  renameSync(from: string, to: string): void {
    this.block('rename', () => this.system.rename(this.absolutePath(from), this.absolutePath(to)));
  }

  makeDirectorySync(path: string): void {
    this.block('mkdir', () => this.system.makeDirectory(this.absolutePath(path)));
  }

  removeTreeSync(path: string): void {
    this.block('unlink', () => this.system.removeTree(this.absolutePath(path)));
  }

  listDirectorySync(path: string): string[] {
    return this.system.list(this.absolutePath(path));
  }

  statusSync(path: string): FileStatus | null {
    return this.system.status(this.absolutePath(path));
  }

  versionSync(path: string): string | null {
    const status = this.statusSync(path);
    if (status === null) return null;
    // A real disk opens no file for this, so a fault of `open` must not hit it.
    return status.isDirectory
      ? this.listDirectorySync(path).join(' ')
      : this.system.text(this.absolutePath(path));
  }

  freeBytes(_path: string, callback: (bytes: number | null) => void): void {
    callback(this.system.availableBytes);
  }

  identitySync(path: string): FileIdentity | null {
    return this.system.identity(this.absolutePath(path));
  }

  isWritableSync(path: string): boolean {
    return this.system.isWritable(this.absolutePath(path));
  }

  absolutePath(path: string): string {
    return resolvePath(this.owner.processes.workingDirectory, path);
  }

  /**
   * Internal to the virtual disk: applies an operation after its duration, then calls back.
   * @param path decides whether an fsync hangs
   */
  perform<T>(
    operation: DiskOperation,
    effect: () => T,
    callback: (error: NodeJS.ErrnoException | null, result: T | null) => void,
    path = '',
  ): void {
    const { owner, system } = this;
    const apply = (): void => {
      if (!owner.isAlive) return;
      const outcome = attempt(effect);
      owner.post(() => callback(outcome.error, outcome.result));
    };
    owner.afterDelay(system.drawLatencyMs(operation), () => {
      if (operation === 'sync') system.faults.afterHang(path, apply);
      else apply();
    });
  }

  /** Internal to the virtual disk: applies a blocking operation. */
  block<T>(operation: DiskOperation, effect: () => T): T {
    // The code of a process that has called exit may still be running. It must not change the disk any more.
    if (!this.owner.isAlive) throw new ProcessEndedError(this.owner);
    this.owner.stall(this.system.drawLatencyMs(operation));
    return effect();
  }

  private blockWhileHanging(path: string): void {
    const { owner, system } = this;
    if (!system.faults.isHanging(path)) return;
    owner.pause?.();
    system.faults.afterHang(path, () => owner.resume?.());
  }

  private performAll(path: string, steps: readonly DiskStep[], callback: Done): void {
    const next = (index: number): void => {
      const step = steps[index];
      if (step === undefined) {
        callback(null);
        return;
      }
      this.perform(
        step.operation,
        step.run,
        (error) => {
          if (error === null) next(index + 1);
          else callback(error);
        },
        path,
      );
    };
    next(0);
  }

  private blockForAll(steps: readonly DiskStep[]): void {
    for (const { operation, run } of steps) this.block(operation, run);
  }

  private openNow(path: string, mode: OpenMode): FileHandle {
    const where = this.absolutePath(path);
    const file = this.system.open(where, mode);
    const onClosed = mode === 'read' ? () => undefined : this.system.writers.begin(file, where, this.owner);
    return new VirtualFileHandle(this, this.system, where, file, mode, onClosed);
  }

  private read(path: string): Buffer {
    const where = this.absolutePath(path);
    return this.system.read(where, this.system.open(where, 'read'), 0, Infinity);
  }

  private writeEntireFile(path: string, mode: 'write' | 'append', bytes: Buffer): void {
    const where = this.absolutePath(path);
    const file = this.system.open(where, mode);
    const endWriting = this.system.writers.begin(file, where, this.owner);
    try {
      this.system.write(where, file, 'end', bytes);
    } finally {
      endWriting();
    }
  }

  /** The steps of Disk.replaceFile. A crash may happen after each of them. */
  private replacementSteps(path: string, content: NewContent, mode: number): DiskStep[] {
    const { system } = this;
    const { processes, random } = this.owner;
    const target = this.absolutePath(path);
    const temporary = temporaryPath(replacementPrefix(target), processes.pid, random.hex(UNIQUE_DIGITS));
    const discardOnError = (run: () => void) => (): void => {
      const { error } = attempt(run);
      if (error === null) return;
      attempt(() => system.unlink(temporary));
      throw error;
    };
    return [
      {
        operation: 'write',
        run: discardOnError(() => {
          const file = system.open(temporary, 'write');
          file.mode = mode;
          const bytes = bytesFor(content, () => file.id);
          system.write(temporary, file, 0, bytes);
        }),
      },
      {
        operation: 'sync',
        run: discardOnError(() => system.sync(temporary, system.open(temporary, 'read'))),
      },
      { operation: 'rename', run: discardOnError(() => system.rename(temporary, target)) },
      { operation: 'sync', run: () => system.syncDirectory(parentOf(target)) },
    ];
  }

  private mayReplaceInPlace(path: string, content: NewContent, refusal: NodeJS.ErrnoException): boolean {
    return (
      isRenameRefusal(refusal) && isText(bytesInPlace(this, path, content)) && this.statusSync(path) !== null
    );
  }

  /** The steps of Disk.replaceFile for a file onto which the system refuses a rename. */
  private stepsInPlace(path: string, content: NewContent): DiskStep[] {
    const { system } = this;
    const target = this.absolutePath(path);
    return stepsInPlace(this.read(path), bytesInPlace(this, path, content)).flatMap(({ change, undo }) => {
      const undoOnError = (run: () => void) => (): void => {
        const { error } = attempt(run);
        if (error === null) return;
        if (undo !== null) attempt(() => system.change(target, undo));
        throw error;
      };
      return [
        { operation: 'write', run: undoOnError(() => system.change(target, change)) },
        { operation: 'sync', run: undoOnError(() => system.sync(target, system.open(target, 'read'))) },
      ];
    });
  }
}

function attempt<T>(effect: () => T): { error: NodeJS.ErrnoException | null; result: T | null } {
  try {
    return { error: null, result: effect() };
  } catch (error) {
    return { error: error as NodeJS.ErrnoException, result: null };
  }
}
