/**
 * Loads an AOF: its base, then its increments, in the order of the manifest. Errors are reported with Redis's messages. The caller ends the
 * loading state. An incomplete end is truncated if `aof-load-truncated` allows that; apart from this, files are not changed.
 */
import { adviceOnNewerCommand } from '../../../data/rdb/unsupported-formats.js';
import { isSystemError, systemErrorText } from '../../../base/platform/system-errors.js';
import type { Server } from '../../server/server.js';
import type { Loading } from '../loading.js';
import { AofFileLoad, type FileOutcome } from './aof-file-load.js';
import type { AofDirectory } from './aof-directory.js';
import { filesToLoad, type AofFile, type Manifest } from './manifest.js';
import type { StreamPosition } from '../snapshot/snapshot-frame.js';
import { EMPTY_CHECKSUM } from './checksum.js';
import { LoadedPosition, type AofEdit, type AofEnd } from './replication-offset-marks.js';
import { Replay } from './replay.js';
import { usesWatermark } from './fsync-watermark-recorder.js';

const NOT_LAST = 'Fatal error: the truncated file is not the last file';

export interface AofLoadContext {
  readonly server: Server;
  readonly loading: Loading;
  readonly directory: AofDirectory;
  readonly manifest: Manifest;
  /** Installs the function libraries of a snapshot. Returns the problem with them, or null. */
  readonly installFunctions: (sources: readonly string[]) => string | null;
}

/**
 * What follows the last replication position that an AOF names. `cut`: the beginning of a write that was not completed, or that another
 * program has truncated. `unplaced`: complete writes without a position.
 */
export type AofEnding = 'mark' | 'cut' | 'unplaced';

export type AofLoadResult =
  | {
      readonly kind: 'loaded';
      /** The position of the dataset in the replication stream; null if the AOF does not say it. */
      readonly position: StreamPosition | null;
      /** The last position that the AOF names. The dataset may have further writes. */
      readonly lastPosition: StreamPosition | null;
      /** The position after the last command; null if there is none after the base. */
      readonly lastWrite: StreamPosition | null;
      /** The dataset got commands from after `lastPosition`. */
      readonly isAhead: boolean;
      readonly edit: AofEdit | null;
      readonly ending: AofEnding;
      readonly end: AofEnd;
    }
  /** There are no files, or all of them are empty. */
  | { readonly kind: 'empty' }
  | { readonly kind: 'failed'; readonly problem: string };

export class AofLoad {
  private readonly files: readonly AofFile[];
  private readonly replay: Replay;
  private readonly position = new LoadedPosition();
  private loadedBytes = 0;
  private wasTruncated = false;
  /** The checksum of the last increment. */
  private checksum = EMPTY_CHECKSUM;

  /** @param done called once, possibly before the constructor returns */
  constructor(
    private readonly context: AofLoadContext,
    private readonly done: (result: AofLoadResult) => void,
  ) {
    const { server, directory, manifest, loading } = context;
    this.files = filesToLoad(manifest);
    this.replay = new Replay(server);
    let totalBytes = 0;
    for (const { name } of this.files) {
      const size = directory.sizeOf(name);
      if (size === null) {
        const problem = `Unable to obtain the AOF file ${name} length. stat: No such file or directory`;
        done({ kind: 'failed', problem });
        return;
      }
      totalBytes += size;
    }
    if (totalBytes === 0) {
      done({ kind: 'empty' });
      return;
    }
    loading.begin(totalBytes, false);
    this.load(0);
  }

  private load(index: number): void {
    const { server, loading, directory, installFunctions } = this.context;
    const file = this.files[index];
    if (file === undefined) {
      const { current: position, latest: lastPosition, isMarked, edit, hasUnplacedWrites } = this.position;
      const isCut = this.wasTruncated || position === null;
      return this.done({
        kind: 'loaded',
        position,
        lastPosition,
        lastWrite: lastPosition && this.position.lastWrite,
        isAhead: this.position.isAhead,
        edit,
        ending: hasUnplacedWrites ? 'unplaced' : isCut ? 'cut' : 'mark',
        end: { isMarked, checksum: this.checksum, index: this.position.index },
      });
    }
    const startedAtMs = server.platform.clock.monotonicMs();
    const isBase = file === this.context.manifest.base;
    // A snapshot is never empty. Redis continues loading, but the later files would give this server a position whose data it lacks.
    const isEmptied = isBase && file.name.endsWith('.rdb') && directory.sizeOf(file.name) === 0;
    if (isEmptied && usesWatermark(server))
      return this.fail(
        `The base file ${file.name} is empty, so the append only log lacks its earlier writes`,
      );
    new AofFileLoad(
      {
        server,
        loading,
        replay: this.replay,
        path: directory.pathOf(file.name),
        position: this.position,
        onProgress: (bytes) => loading.setLoadedBytes(this.loadedBytes + bytes),
        onSnapshot: (loader) => installFunctions(loader.facts.functions),
      },
      (outcome) => {
        if (!isBase && 'checksum' in outcome) this.checksum = outcome.checksum;
        const next = (): void => {
          const seconds = (server.platform.clock.monotonicMs() - startedAtMs) / 1000;
          server.log.notice(
            `DB loaded from ${isBase ? 'base' : 'incr'} file ${file.name}: ${seconds.toFixed(3)} seconds`,
          );
          this.loadedBytes += directory.sizeOf(file.name) ?? 0;
          if (isBase || index + 1 < this.files.length) this.position.nextFile(isBase);
          this.load(index + 1);
        };
        if (outcome.kind === 'loaded') next();
        else if (outcome.kind === 'torn') this.truncateEnd(index, outcome, next);
        else this.fail(failureText(file, isBase, outcome));
      },
    );
  }

  /** Truncates an incomplete end, if the configuration allows it and all later files are empty. */
  private truncateEnd(index: number, torn: Extract<FileOutcome, { kind: 'torn' }>, next: () => void): void {
    const { server, directory } = this.context;
    const { log, config } = server;
    const { name } = this.files[index];
    if (torn.inTransaction) {
      log.warning(`Revert incomplete MULTI/EXEC transaction in AOF file ${name}`);
    }
    if (!config.values['aof-load-truncated']) {
      return this.fail(
        `Unexpected end of file reading the append only file ${name}. You can: ` +
          '1) Make a backup of your AOF file, then use ./redis-check-aof --fix <filename.manifest>. ' +
          "2) Alternatively you can set the 'aof-load-truncated' configuration option to yes and restart the server.",
      );
    }
    // A rewrite opens the next increment before the last one is complete, so empty files may follow an incomplete one.
    const isLast = this.files.slice(index + 1).every((later) => directory.sizeOf(later.name) === 0);
    // As in Redis, the next start would load the truncated file and the later ones. Other servers must not rely on that dataset.
    if (!isLast && server.ports.replication.reliesOnAof()) return this.fail(NOT_LAST);
    const blocker = this.truncationBlocker(this.files[index], torn.completeBytes);
    if (blocker !== null) return this.fail(blocker);
    this.wasTruncated = true;
    log.warning(`!!! Warning: short read while loading the AOF file ${name}!!!`);
    this.keepEnd(name, torn.completeBytes, () => this.truncate(name, torn.completeBytes, isLast, next));
  }

  /**
   * Saves a copy of the incomplete end before it is truncated, unless other servers have it. A torn write is often due to a full
   * disk, so with checksums the start does not depend on that copy.
   */
  private keepEnd(name: string, offset: number, next: () => void): void {
    const { server, directory } = this.context;
    const { log, config } = server;
    if (server.ports.replication.restoresLostWrites() || !config.values['data-loss-guards']) return next();
    const cause = `The last bytes of ${name} are incomplete.`;
    directory.rescuedFiles.saveTruncatedEnd(directory.pathOf(name), offset, cause, (saveProblem) => {
      if (saveProblem === null) return next();
      const problem = `${cause} ${saveProblem}`;
      if (!config.values['aof-checksum'])
        return this.fail(`${problem}. To discard them, run vedette-check-aof --fix.`);
      log.warning(problem);
      next();
    });
  }

  private truncate(name: string, sizeBytes: number, isLast: boolean, next: () => void): void {
    const { server, directory } = this.context;
    const { log } = server;
    log.warning(`!!! Truncating the AOF ${name} at offset ${sizeBytes} !!!`);
    directory.truncate(directory.pathOf(name), sizeBytes, (error) => {
      if (error !== null) {
        log.warning(`Error truncating the AOF file ${name}: ${systemErrorText(error)}`);
      } else if (isLast) {
        log.warning(`AOF ${name} loaded anyway because aof-load-truncated is enabled`);
        return next();
      }
      this.fail(NOT_LAST);
    });
  }

  private truncationBlocker(file: AofFile, validBytes: number): string | null {
    const { server, directory, manifest } = this.context;
    if (!usesWatermark(server) || file === manifest.base) return null;
    try {
      return directory.watermark.truncationBlocker(file, validBytes);
    } catch (error) {
      if (!isSystemError(error)) throw error;
      return systemErrorText(error);
    }
  }

  private fail(problem: string): void {
    this.done({ kind: 'failed', problem });
  }
}

function failureText(
  { name }: AofFile,
  isBase: boolean,
  outcome: Exclude<FileOutcome, { kind: 'loaded' | 'torn' }>,
): string {
  switch (outcome.kind) {
    case 'malformed':
      return (
        `At byte ${outcome.offset}: ${outcome.reason}\n` +
        `Bad file format reading the append only file ${name}: make a backup of your AOF file, then use ` +
        './redis-check-aof --fix <filename.manifest>'
      );
    case 'corrupt':
      return `${outcome.reason} of the append only file ${name}. If you have edited it, run vedette-check-aof --accept-edits <filename.manifest>`;
    case 'unknown command':
      return `Unknown command '${outcome.name}' reading the append only file ${name}, at byte ${outcome.offset}${adviceOnNewerCommand(outcome.name)}`;
    case 'failed command':
      return (
        `Can't execute the command '${outcome.error.commandName}' reading the append only file ${name}, ` +
        `at byte ${outcome.offset}: ${outcome.error.text}\n` +
        'Start the server that wrote the file, or start with --propagation-error-behavior ignore to load it without this write.'
      );
    case 'bad snapshot': {
      const what = isBase && !name.endsWith('.base.rdb') ? 'RDB preamble of the AOF file' : 'RDB base file';
      return `${outcome.reason}\nError reading the ${what} ${name}, AOF loading aborted`;
    }
    case 'unreadable':
      return `Fatal error: can't open the append log file ${name} for reading: ${outcome.reason}`;
  }
}
