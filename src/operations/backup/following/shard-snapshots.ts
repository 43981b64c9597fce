/** Takes the snapshots of single shards that a follower's stream continues. Each master has one at a time at most. */
import { formatAddress } from '../../../client/address.js';
import { delay } from '../../../base/platform/delay.js';
import { BackupError } from '../errors.js';
import { idOf } from '../format/object-names.js';
import { writeManifest } from '../format/snapshots.js';
import type { Manifest, Origin, Position } from '../format/types.js';
import { originOf } from '../location-ownership.js';
import { isNode, type ServerState } from '../taking/server-state.js';
import { beginShardSnapshot, storeUnfiltered } from '../taking/snapshot-source.js';
import { slotsOf } from '../taking/source-identity.js';
import type { AclAndConfigRecorder } from './acl-and-config-recorder.js';
import type { FollowerContext } from './continuous-backup-context.js';

/** A snapshot costs a stock server a fork, so failed attempts back off. */
const FIRST_RETRY_MS = 1000;
const MAX_RETRY_MS = 5 * 60_000;

interface Job {
  readonly origin: Origin;
  position: Position | null;
  done: Promise<void>;
}

export class ShardSnapshots {
  /** The running snapshots, by the master's address. */
  private readonly jobs = new Map<string, Job>();
  private readonly tried = new Set<string>();
  private readonly ending = new AbortController();
  private readonly retryDelaysMs = new Map<string, number>();

  constructor(
    private readonly context: FollowerContext,
    private readonly system: string,
    private readonly access: AclAndConfigRecorder,
    private readonly onStored: (manifest: Manifest) => void,
  ) {}

  get isIdle(): boolean {
    return this.jobs.size === 0;
  }

  /** The offset of a running snapshot of this history. */
  offsetIn(replid: string): number | null {
    return (
      [...this.jobs.values()].find(({ position }) => position?.replid === replid)?.position?.offset ?? null
    );
  }

  /** @param all the masters of all shards */
  begin(master: ServerState, all: readonly ServerState[]): void {
    const name = formatAddress(master.address);
    if (this.jobs.has(name) || this.ending.signal.aborted) return;
    const origin = originOf(this.context.masters, all, this.system, this.context.keepMs);
    const job: Job = { origin, position: null, done: Promise.resolve() };
    this.jobs.set(name, job);
    job.done = this.run(name, master, job).finally(() => this.jobs.delete(name));
  }

  async end(): Promise<void> {
    this.ending.abort();
    await Promise.all([...this.jobs.values()].map(({ done }) => done));
  }

  private async run(name: string, master: ServerState, job: Job): Promise<void> {
    const { notes, machine } = this.context;
    const { signal } = this.ending;
    try {
      await this.take(master, job);
      this.retryDelaysMs.delete(name);
      notes.clear('snapshot');
    } catch (error) {
      if (!(error instanceof BackupError)) throw error;
      job.position = null;
      if (!signal.aborted) notes.problem('snapshot', error.message);
      // A storage failure is not the replica's fault, so the replica may be tried again.
      if (error.code !== 'SOURCE') this.tried.clear();
      const delayMs = this.retryDelaysMs.get(name) ?? FIRST_RETRY_MS;
      this.retryDelaysMs.set(name, Math.min(2 * delayMs, MAX_RETRY_MS));
      await delay(machine.timers, delayMs, signal);
    }
  }

  private async take(master: ServerState, job: Job): Promise<void> {
    const { machine, masters, location, archive, notes } = this.context;
    const snapshot = await beginShardSnapshot(masters.servers, master, this.tried, this.ending.signal);
    job.position = snapshot.position;
    const atMs = machine.clock.nowMs();
    const access = this.access.current;
    const id = idOf(atMs, machine.random.hex(8));
    const file = {
      ownedSlots: slotsOf(master) ?? undefined,
      ...(await storeUnfiltered(location, id, snapshot)),
    };
    const manifest = {
      id,
      atMs,
      isWhole: !isNode(master),
      files: [file],
      origin: job.origin,
      access,
      identity: snapshot.identity,
    };
    await writeManifest(location, archive, manifest);
    this.tried.clear();
    notes.emit({ event: 'snapshot', server: snapshot.server, id, sizeBytes: file.sizeBytes });
    this.onStored(manifest);
  }
}
