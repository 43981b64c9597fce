/**
 * The directory of `vedette up --dir`. Only one run at a time uses it, and the next run continues with its topology.
 */
import { IGNORING_HANDLER } from '../../../base/platform/ignoring-handler.js';
import type { Listener, Platform } from '../../../base/platform/platform.js';
import { LabError } from '../../topologies/errors.js';
import { tryListen } from '../../topologies/ports/port-availability.js';

const LOCK = 'in-use.lock';

export class PersistentDirectory {
  private lock: Listener | null = null;
  /** A file that exists from the first start of a topology until it is ready. */
  private readonly unfinishedMarker: string;

  private constructor(
    private readonly platform: Platform,
    readonly path: string,
    private readonly roles: readonly string[],
  ) {
    this.unfinishedMarker = `${path}/unfinished-${roles[0]}`;
  }

  /**
   * @param roles prefixes of the members' subdirectories: `server` for server-1 and so on
   * @throws LabError DIRECTORY_IN_USE
   */
  static async open(
    platform: Platform,
    path: string,
    roles: readonly string[],
  ): Promise<PersistentDirectory> {
    const directory = new PersistentDirectory(platform, platform.disk.absolutePath(path), roles);
    platform.disk.makeDirectorySync(directory.path);
    await directory.acquireLock();
    directory.removeUnfinished();
    return directory;
  }

  /** Marks the beginning of the first start of a topology. */
  begin(): void {
    this.platform.disk.writeFileSync(this.unfinishedMarker, Buffer.alloc(0));
  }

  /** Marks the topology as complete. The next run will continue with it. */
  finish(): void {
    if (this.platform.disk.statusSync(this.unfinishedMarker) !== null) {
      this.platform.disk.unlinkSync(this.unfinishedMarker);
    }
  }

  close(): void {
    this.lock?.close();
    this.lock = null;
  }

  /** Removes the members of an interrupted first start. They do not know each other and have no data. */
  private removeUnfinished(): void {
    const { disk } = this.platform;
    if (disk.statusSync(this.unfinishedMarker) === null) return;
    const members = new RegExp(`^(${this.roles.join('|')})-[0-9]+$`);
    for (const name of disk.listDirectorySync(this.path)) {
      if (members.test(name)) disk.removeTreeSync(`${this.path}/${name}`);
    }
    this.finish();
  }

  /**
   * The lock is a local socket, which the system closes when this process dies. If the path is too long for a socket,
   * there is no lock, but the members' ports still prevent a second run.
   */
  private async acquireLock(): Promise<void> {
    const path = `${this.path}/${LOCK}`;
    const token = this.platform.random.hex(16);
    if ((await this.readLockToken(path)) !== null) throw this.inUse();
    const { listener } = await tryListen(this.platform.network, { path }, (peer) => {
      peer.handler = { ...IGNORING_HANDLER };
      peer.write(Buffer.from(token));
      peer.end();
    });
    this.lock = listener;
    // If two runs start at the same moment, neither finds a lock, and the later one owns the socket.
    if (this.lock !== null && (await this.readLockToken(path)) !== token) {
      this.close();
      throw this.inUse();
    }
  }

  /** The token of the process that holds the lock; null if the directory is not locked. */
  private readLockToken(path: string): Promise<string | null> {
    return new Promise((resolve) => {
      let response: string | null = null;
      const connection = this.platform.network.connect(
        { path },
        {},
        {
          ...IGNORING_HANDLER,
          onConnect: () => (response = ''),
          onData: (chunk) => (response = (response ?? '') + chunk.toString('latin1')),
          onEnd: () => connection.end(),
          onClose: () => resolve(response),
        },
      );
    });
  }

  private inUse(): LabError {
    return new LabError('DIRECTORY_IN_USE', `${this.path} is in use by another vedette up`);
  }
}
