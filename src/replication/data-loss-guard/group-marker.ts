/**
 * An empty file that exists while this server has keys in a group. If a start finds it, other servers may have writes that this one lacks.
 *
 * An orderly stop with all data on disk leaves no file beside them, because the entry point of Redis's image accepts none there. A replica
 * may still lack writes then, so its last snapshot says that a replica has saved it, or the marker moves into the directory of its AOF.
 */
import { dirname } from 'node:path';
import { isSystemError, systemErrorText } from '../../base/platform/system-errors.js';
import type { Persistence } from '../../engine/persistence/persistence.js';
import type { Server } from '../../engine/server/server.js';
import type { ShutdownOptions } from '../../engine/server/shutdown.js';
import { WINDOW_MS } from '../../failover/restart-window.js';

type ServerParts = Pick<
  Server,
  'config' | 'cronTasks' | 'log' | 'platform' | 'role' | 'shutdown' | 'steadyClock' | 'steadyNowMs'
>;

const SUFFIX = '.replicated';

/** `in-doubt`: the dataset may lack writes of the group, so the marker stays whatever is saved. */
export type Membership = 'none' | 'member' | 'in-doubt';

export class GroupMarker {
  /** The file that this process has found or has tried to create. */
  private file: { readonly path: string; neededMs: number } | null = null;

  constructor(
    private readonly server: ServerParts,
    private readonly persistence: Persistence,
    private readonly membership: (isMarked: boolean) => Membership,
  ) {}

  /** Called when the dataset is loaded. Returns whether an earlier process has left the marker. */
  start(): boolean {
    const { server, path, pathInAof } = this;
    const { disk } = server.platform;
    this.attempt(() => {
      if (disk.statusSync(pathInAof) !== null) disk.renameSync(pathInAof, path);
      if (disk.statusSync(path) !== null) this.file = { path, neededMs: server.steadyClock.nowMs() };
    });
    server.cronTasks.push(() => this.update());
    server.shutdown.addParticipant({
      finish: (options, done) => {
        this.stop(options);
        done(true);
      },
    });
    return this.file !== null;
  }

  /** The file outlasts its need by one window, so that a queue which is often empty does not keep the disk busy. */
  private update(): void {
    const { server, file } = this;
    if (server.shutdown.isFinishing) return;
    if (this.membership(file !== null) === 'none') {
      if (file !== null && server.steadyNowMs - file.neededMs >= WINDOW_MS) this.remove();
    } else if (file?.path === this.path) file.neededMs = server.steadyNowMs;
    else this.create();
  }

  private create(): void {
    const { server, path } = this;
    const { disk } = server.platform;
    this.remove();
    this.file = { path, neededMs: server.steadyNowMs };
    const report = (error: Error | null): void => {
      if (error !== null) server.log.notice(`Cannot create ${path}: ${systemErrorText(error)}`);
    };
    disk.open(path, 'write', (error, handle) => {
      if (handle === null) report(error);
      else handle.close(() => disk.syncDirectory(dirname(path), report));
    });
  }

  private stop({ save }: ShutdownOptions): void {
    const { server, persistence, file } = this;
    const membership = this.membership(file !== null);
    const hasSnapshot = save === 'save' || (save === 'default' && server.config.values.save.length > 0);
    const isSaved = hasSnapshot || persistence.aof.isOpen;
    if (file === null || membership === 'in-doubt' || (membership === 'member' && !isSaved)) return;
    if (membership === 'member' && server.role === 'replica' && persistence.aof.isOpen)
      this.attempt(() => server.platform.disk.renameSync(file.path, this.pathInAof));
    this.remove();
  }

  private remove(): void {
    const { disk } = this.server.platform;
    const path = this.file?.path;
    this.file = null;
    this.attempt(() => {
      if (path !== undefined && disk.statusSync(path) !== null) disk.unlinkSync(path);
    });
  }

  private attempt(work: () => void): void {
    try {
      work();
    } catch (error) {
      if (!isSystemError(error)) throw error;
      this.server.log.notice(`Cannot update ${this.path}: ${systemErrorText(error)}`);
    }
  }

  private get path(): string {
    return this.persistence.saving.path + SUFFIX;
  }

  private get pathInAof(): string {
    return this.persistence.aof.directory.pathOf(this.server.config.values.appendfilename + SUFFIX);
  }
}
