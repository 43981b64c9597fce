/**
 * A start loads either the snapshot or the AOF. After a change of `appendonly` the other one may have the only copy of some writes,
 * so with `data-loss-guards` it is set aside before anything replaces it.
 */
import { bytesFromText, textFromBytes } from '../../base/resp/ascii.js';
import type { Server } from '../server/server.js';
import type { AofDirectory } from './aof/aof-directory.js';

const LOG_FILE = /^\.(?:\d+\.(?:base\.(?:rdb|aof)|incr\.aof|failed-sync-\d+)|journal-[ab])$/;
/** A base without keys has only its header. */
const EMPTY_BASE_BYTES = 256;

export class UnloadedFileGuard {
  constructor(
    private readonly server: Pick<Server, 'config' | 'log' | 'platform'>,
    private readonly directory: AofDirectory,
  ) {}

  get isGuarded(): boolean {
    return this.server.config.values['data-loss-guards'];
  }

  get hasAof(): boolean {
    const { directory } = this;
    return this.isFile(directory.manifestPath) || this.isFile(directory.inDataDirectory(directory.baseName));
  }

  get hasSnapshot(): boolean {
    return this.isFile(this.snapshotPath);
  }

  /** The reason why a start must not treat the files of an AOF without a manifest as an empty AOF; null if they may be set aside. */
  get lostManifestProblem(): string | null {
    const { directory } = this;
    if (!this.isGuarded || this.hasAof) return null;
    const { aofFiles } = this;
    const showsWrites = (name: string): boolean => {
      if (name.endsWith('.watermark')) return aofFiles.length > 1;
      // A crash while the AOF is first written from the snapshot leaves such files too.
      const emptyBytes = name.endsWith('.incr.aof') ? 0 : EMPTY_BASE_BYTES;
      return !this.hasSnapshot && (directory.sizeOf(bytesFromText(name)) ?? 0) > emptyBytes;
    };
    if (!aofFiles.some(showsWrites)) return null;
    return (
      `${directory.path} has the files of an AOF, but ${directory.manifestPath} is missing. ` +
      'Restore the manifest, or move that directory away to start without its data.'
    );
  }

  /** Called before the AOF is loaded instead of a newer snapshot, which the next save would replace. @throws the system's error */
  setAsideSnapshot(): void {
    const name = textFromBytes(this.server.config.values.dbfilename);
    const { snapshotPath } = this;
    const path = this.directory.rescuedFiles.setAside(snapshotPath, (to) =>
      this.server.platform.disk.renameSync(snapshotPath, to),
    );
    this.server.log.warning(
      `This server has run without its AOF, so ${name} may have writes that the AOF lacks. The AOF is loaded, and the snapshot is kept in ${path}.`,
    );
  }

  /** Called before a server that has not loaded its AOF writes another one. @throws the system's error */
  setAsideAof(): void {
    if (!this.isGuarded) return;
    const { directory, server } = this;
    const { disk } = server.platform;
    const names = this.aofFiles;
    if (names.length === 0) return;
    const path = directory.rescuedFiles.setAside(directory.pathOf(directory.baseName), (to) => {
      disk.makeDirectorySync(to);
      for (const name of names) disk.renameSync(`${directory.path}/${name}`, `${to}/${name}`);
    });
    server.log.warning(
      `The earlier AOF was not loaded, and may have writes that this server lacks. It is kept in ${path}.`,
    );
  }

  /** The AOF's files in a safe order of removal: no start finds a watermark without a manifest, or a manifest without files. */
  private get aofFiles(): string[] {
    const { directory, server } = this;
    const { disk } = server.platform;
    if (disk.statusSync(directory.path)?.isDirectory !== true) return [];
    const baseName = textFromBytes(directory.baseName);
    const present = disk.listDirectorySync(directory.path);
    const isPart = (name: string): boolean =>
      name === baseName || (name.startsWith(baseName) && LOG_FILE.test(name.slice(baseName.length)));
    const first = [`${baseName}.watermark`, `${baseName}.manifest`];
    return [...first.filter((name) => present.includes(name)), ...present.filter(isPart)];
  }

  private get snapshotPath(): string {
    return this.directory.inDataDirectory(this.server.config.values.dbfilename);
  }

  private isFile(path: string): boolean {
    return this.server.platform.disk.statusSync(path)?.isFile === true;
  }
}
