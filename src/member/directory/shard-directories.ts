/** Deletes the directory of a shard, or sets it aside for a time. decisions/shard-removal.ts decides which. */
import { basename, join, sep } from 'node:path';
import type { Logger } from '../../base/log/logger.js';
import type { Platform } from '../../base/platform/platform.js';
import { systemErrorText } from '../../base/platform/system-errors.js';
import { hasExpired } from '../decisions/shard-removal.js';
import type { ShardId } from '../model/shard-layout.js';
import type { OperatorConfig } from '../model/settings.js';
import type { MemberCondition } from '../model/status-conditions.js';
import { SET_ASIDE_RETENTION_MS } from '../timeouts.js';
import { dataFilesIn } from './data-files.js';
import type { MemberDirectory } from './member-directory.js';
import { moveTree, timestampOf } from './server-files.js';

const SET_ASIDE = /^shard-\d+\.removed-(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d\.\d+)Z$/;
/** The files that a server or a repair has moved aside, to protect them from being overwritten. */
const RESCUED_FILE_PATTERN = /^(lost-|replaced-|damaged-)/;
const KEPT_PERMANENTLY_TEXT = 'which only an operator deletes.';
const DELETE_RETRY_MS = 3_600_000;
const RETENTION_DAYS = SET_ASIDE_RETENTION_MS / 86_400_000;

export class ShardDirectories {
  /** The names of the directories that were set aside; null before they are listed. */
  private names: string[] | null = null;
  private isDeleting = false;

  constructor(
    private readonly platform: Pick<Platform, 'disk' | 'clock' | 'timers'>,
    private readonly memberDirectory: MemberDirectory,
    private readonly directory: string,
    private readonly config: OperatorConfig,
    private readonly log: Logger,
  ) {}

  /** The directory of a removed server is kept, because it may have writes that the group lacks. */
  setAside(shard: ShardId): void {
    const { disk, clock } = this.platform;
    const path = this.memberDirectory.directoryOf(shard);
    this.preservePermanentFiles(path);
    if (!this.hasServerFiles(shard)) return disk.removeTreeSync(path);
    const target = `${path}.removed-${timestampOf(clock.nowMs())}`;
    moveTree(disk, path, target);
    this.names = null;
    this.log.warning(
      `${path} may have writes that the group lacks. It was moved to ${target}, and is kept for at least ${RETENTION_DAYS} days.`,
    );
  }

  /** Clears a shard's directory for a new server. Existing data are moved aside, because this member has not written them. */
  clear(shard: ShardId): void {
    const { disk, clock } = this.platform;
    const path = this.memberDirectory.directoryOf(shard);
    if (!this.hasServerFiles(shard) && this.permanentNamesIn(path).length === 0)
      return disk.removeTreeSync(path);
    const target = `${path}.kept-${timestampOf(clock.nowMs())}`;
    moveTree(disk, path, target);
    this.log.warning(`${path} is not from this group. It was moved to ${target}, ${KEPT_PERMANENTLY_TEXT}`);
  }

  delete(shard: ShardId): void {
    const path = this.memberDirectory.directoryOf(shard);
    this.preservePermanentFiles(path);
    this.platform.disk.removeTreeSync(path);
  }

  /** Deletes the set-aside directories whose retention has expired, and reports the others. */
  reconcile(isGroupSettled: boolean): MemberCondition[] {
    const { disk, clock } = this.platform;
    const names = (this.names ??= disk
      .listDirectorySync(this.directory)
      .filter((name) => SET_ASIDE.test(name)));
    return names.flatMap((name): MemberCondition[] => {
      const path = join(this.directory, name);
      const setAsideAtMs = Date.parse(name.replace(SET_ASIDE, '$1-$2-$3T$4:$5:$6Z'));
      if (hasExpired(setAsideAtMs, clock.nowMs(), isGroupSettled)) this.expire(path);
      if (disk.statusSync(path) === null) {
        this.names = null;
        return [];
      }
      return [
        {
          kind: 'information',
          text: `${this.memberDirectory.state.name} keeps the files of a removed server in ${basename(path)}.`,
          detail: `They may have writes that the group lacks. The member deletes them after ${RETENTION_DAYS} days.`,
        },
      ];
    });
  }

  /** Deleting large files synchronously would delay the machine's heartbeat and its proxy. */
  private expire(path: string): void {
    const { disk, timers } = this.platform;
    if (this.isDeleting || disk.statusSync(path) === null) return;
    this.preservePermanentFiles(path);
    this.log.notice(`Deleting ${path}, because it has been kept for ${RETENTION_DAYS} days.`);
    this.isDeleting = true;
    disk.removeTree(path, (error) => {
      if (error === null) return void (this.isDeleting = false);
      this.log.warning(`Cannot delete ${path}: ${systemErrorText(error)}`);
      timers.after(DELETE_RETRY_MS, () => (this.isDeleting = false));
    });
  }

  private preservePermanentFiles(path: string): void {
    const { disk, clock } = this.platform;
    const names = this.permanentNamesIn(path);
    if (names.length === 0) return;
    const target = join(this.directory, `${basename(path).split('.')[0]}.kept-${timestampOf(clock.nowMs())}`);
    disk.makeDirectorySync(target);
    for (const name of names) moveTree(disk, join(path, name), join(target, name));
    this.log.warning(`Moved ${names.join(', ')} from ${path} to ${target}, ${KEPT_PERMANENTLY_TEXT}`);
  }

  /**
   * The files that only an operator may delete: those rescued in an incident, and data files beside the AOF, which may belong to the
   * operator.
   */
  private permanentNamesIn(path: string): string[] {
    const { disk } = this.platform;
    if (disk.statusSync(path)?.isDirectory !== true) return [];
    const logPrefix = this.config.manifestFile.replace(/manifest$/, '');
    const others = dataFilesIn(disk, path).filter(
      (name) => !name.startsWith(logPrefix) && !name.startsWith('rewound-'),
    );
    const rescued = disk.listDirectorySync(path).filter((name) => RESCUED_FILE_PATTERN.test(name));
    return [...new Set([...rescued, ...others.map((name) => name.split(sep)[0])])];
  }

  private hasServerFiles(shard: ShardId): boolean {
    const files = this.memberDirectory.filesOf(shard);
    return files.aofPaths().length > 0 || files.hasAof || files.hasNodesFile || files.hasGroupRecord;
  }
}
