/**
 * The state of a replica that has discarded its keys for a snapshot and has not loaded that snapshot. Nothing is saved in this
 * state, so the files keep the earlier dataset. A file beside the snapshot file keeps the state over a restart.
 */
import { systemErrorText } from '../../base/platform/system-errors.js';
import type { Server } from '../server/server.js';

type ServerParts = Pick<Server, 'keyspace' | 'log' | 'persistenceStatus' | 'platform' | 'role'>;

const FILE_MODE = 0o644;
const TEXT =
  'This replica has discarded its dataset for a snapshot of its master, and has not loaded that snapshot.\n';

export const DATASET_LOST =
  'This replica has lost its dataset, and keeps its files until it has synchronized';

export class DiscardedDatasetState {
  constructor(
    private readonly server: ServerParts,
    private readonly snapshotPath: () => string,
  ) {}

  get path(): string {
    return `${this.snapshotPath()}.lost`;
  }

  /** The keys are about to be discarded. */
  begin(): void {
    const { persistenceStatus: status, platform } = this.server;
    if (status.isDatasetLost) return;
    status.isDatasetLost = true;
    this.attempt('write', () => platform.disk.replaceFileSync(this.path, Buffer.from(TEXT), FILE_MODE));
  }

  /** Ends the state, because the server has its master's dataset, or has become a master. */
  end(): void {
    const { persistenceStatus: status, platform } = this.server;
    if (!status.isDatasetLost) return;
    status.isDatasetLost = false;
    this.attempt('remove', () => platform.disk.unlinkSync(this.path));
  }

  /** Called after the dataset has been loaded at the start. An earlier loss continues if this server is a replica without keys. */
  restore(): void {
    const { persistenceStatus: status, platform, role, keyspace, log } = this.server;
    if (platform.disk.statusSync(this.path) === null) return;
    status.isDatasetLost = true;
    if (role === 'master' || keyspace.size > 0) this.end();
    else log.warning('This replica had lost its dataset before the restart, and its files have no keys.');
  }

  private attempt(verb: string, work: () => void): void {
    try {
      work();
    } catch (error) {
      this.server.log.warning(`Can't ${verb} ${this.path}: ${systemErrorText(error)}`);
    }
  }
}
