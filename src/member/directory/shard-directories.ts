/** Deletes the directory of a shard, or sets it aside for a time. decisions/removal.ts decides which. */
import { basename, join } from 'node:path';
import type { Logger } from '../../base/log/logger.js';
import type { Platform } from '../../base/platform/platform.js';
import { hasExpired } from '../decisions/removal.js';
import type { ShardId } from '../model/layout.js';
import type { Note } from '../model/note-kinds.js';
import { SET_ASIDE_RETENTION_MS } from '../times.js';
import type { Folder } from './folder.js';
import { moveTree, timestampOf } from './server-files.js';

const SET_ASIDE = /^shard-\d+\.removed-(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d\.\d+)Z$/;
/** What a server or its repair has saved from being overwritten. */
const RESCUED = /^(lost-|replaced-|damaged-)/;
const RETENTION_DAYS = SET_ASIDE_RETENTION_MS / 86_400_000;

export class ShardDirectories {
  /** The names of the directories that were set aside; null before they are listed. */
  private names: string[] | null = null;

  constructor(
    private readonly platform: Pick<Platform, 'disk' | 'clock'>,
    private readonly folder: Folder,
    private readonly directory: string,
    private readonly log: Logger,
  ) {}

  /** @param reason continues the directory's name in a sentence. @throws the system's error */
  setAside(shard: ShardId, reason: string): void {
    const { disk, clock } = this.platform;
    const path = this.folder.directoryOf(shard);
    const files = this.folder.filesOf(shard);
    if (
      files.logPaths().length === 0 &&
      !files.hasLog &&
      !files.hasNodesFile &&
      !files.hasGroupRecord &&
      !this.hasRescuedFiles(path)
    )
      return disk.removeTreeSync(path);
    const target = `${path}.removed-${timestampOf(clock.nowMs())}`;
    moveTree(disk, path, target);
    this.names = null;
    this.log.warning(
      `${path} ${reason}. It was moved to ${target}, and is kept for at least ${RETENTION_DAYS} days.`,
    );
  }

  /** @throws the system's error */
  delete(shard: ShardId): void {
    const path = this.folder.directoryOf(shard);
    if (this.hasRescuedFiles(path))
      this.setAside(shard, 'has files that were saved from an earlier incident');
    else this.platform.disk.removeTreeSync(path);
  }

  /** Deletes what has been kept long enough, and names the rest. @throws the system's error */
  reconcile(isGroupSettled: boolean): Note[] {
    const { disk, clock } = this.platform;
    const names = (this.names ??= disk
      .listDirectorySync(this.directory)
      .filter((name) => SET_ASIDE.test(name)));
    return names.flatMap((name): Note[] => {
      const path = join(this.directory, name);
      const setAsideAtMs = Date.parse(name.replace(SET_ASIDE, '$1-$2-$3T$4:$5:$6Z'));
      const isExpired = hasExpired(setAsideAtMs, clock.nowMs(), isGroupSettled);
      if (isExpired) {
        this.log.notice(`Deleting ${path}, because it has been kept for ${RETENTION_DAYS} days.`);
        disk.removeTreeSync(path);
      }
      if (isExpired || disk.statusSync(path) === null) {
        this.names = null;
        return [];
      }
      return [
        {
          kind: 'information',
          text: `${this.folder.state.name} keeps the files of a removed server in ${basename(path)}.`,
          detail: `They may have writes that the group lacks. The member deletes them after ${RETENTION_DAYS} days.`,
        },
      ];
    });
  }

  private hasRescuedFiles(path: string): boolean {
    const { disk } = this.platform;
    return (
      disk.statusSync(path)?.isDirectory === true &&
      disk.listDirectorySync(path).some((name) => RESCUED.test(name))
    );
  }
}
