/** Takes one backup: the snapshots of all shards, and then the manifest. */
import { delay } from '../../platform/delay.js';
import type { Platform } from '../../platform/platform.js';
import { SLOT_COUNT } from '../../resp/key-slot.js';
import { hasCode } from '../errors.js';
import { openArchive } from '../format/catalog.js';
import { idOf, snapshotName } from '../format/names.js';
import { writeManifest, writeSnapshot } from '../format/snapshots.js';
import type { Manifest, SnapshotFile } from '../format/types.js';
import type { Place } from '../places/place.js';
import type { Masters } from './masters.js';
import { isNode, readNode, type NodeState, type ServerState } from './server-state.js';
import { sourceError } from './servers.js';
import { assignedSlots, rangesIn, settledSlots, type SlotMask } from './slot-owners.js';
import { beginShardSnapshot, type ShardSnapshot } from './snapshot-source.js';
import { withoutSessions } from '../../sessions/without-sessions.js';

/** After a failure of a source the backup begins again. The pauses give a failover time. */
const RETRY_DELAYS_MS = [500, 2000, 5000, 10_000];
const SLOT_POLL_MS = 100;

export interface BackupListener {
  /** The bytes that have arrived in this attempt. */
  onProgress(bytes: number): void;
  onWarning(text: string): void;
}

export interface TakenBackup {
  readonly manifest: Manifest;
  /** The addresses of the servers that have sent snapshots. */
  readonly servers: readonly string[];
}

type Machine = Pick<Platform, 'clock' | 'timers' | 'random'>;

/** @throws BackupError; the place then has no part of this backup, as far as it can be reached */
export async function takeBackup(
  machine: Machine,
  masters: Masters,
  place: Place,
  listener: BackupListener,
  signal: AbortSignal,
): Promise<TakenBackup> {
  let states: ServerState[] | null = await masters.read();
  const { archive } = await openArchive(machine, place, masters.description);
  const tried = new Set<string>();
  for (let failures = 0; ; failures++, states = null) {
    const attempt = new Attempt(machine, masters, place, listener, tried);
    try {
      const backup = await attempt.run(states ?? (await masters.read()), signal);
      await writeManifest(place, archive, backup.manifest);
      return backup;
    } catch (error) {
      if (!hasCode(error, 'SOURCE') || signal.aborted || failures === RETRY_DELAYS_MS.length) throw error;
      listener.onWarning(`${error.message}; trying again`);
      await delay(machine.timers, RETRY_DELAYS_MS[failures], signal);
    }
  }
}

class Attempt {
  private readonly id: string;
  private readonly files: SnapshotFile[] = [];
  private readonly servers: string[] = [];
  /** The slots that a snapshot has whole. */
  private readonly taken: SlotMask = new Uint8Array(SLOT_COUNT);
  private readonly abort = new AbortController();
  private atMs = 0;
  private receivedBytes = 0;

  constructor(
    private readonly machine: Machine,
    private readonly masters: Masters,
    private readonly place: Place,
    private readonly listener: BackupListener,
    private readonly tried: Set<string>,
  ) {
    this.id = idOf(machine.clock.nowMs(), machine.random.hex(8));
  }

  async run(states: readonly ServerState[], signal: AbortSignal): Promise<TakenBackup> {
    const { id, files, place } = this;
    const stop = (): void => this.abort.abort();
    signal.addEventListener('abort', stop);
    if (signal.aborted) stop();
    const nodes = states.filter(isNode);
    const shards = nodes.filter(({ myself }) => myself.slots.length > 0);
    const copies =
      nodes.length === 0
        ? [this.copyServer(states[0])]
        : shards.map((node, at) => this.copyShard(node, `shard-${at + 1}.rdb`));
    try {
      await Promise.all(copies);
      await this.copyMovingSlots(assignedSlots(nodes));
      files.sort((a, b) => a.name.localeCompare(b.name, 'en', { numeric: true }));
      return { manifest: { id, atMs: this.atMs, isWhole: true, files }, servers: this.servers };
    } catch (error) {
      stop();
      await Promise.allSettled(copies);
      // Retention deletes the files that stay, because they have no manifest.
      await Promise.allSettled(files.map(({ name }) => place.remove(snapshotName(id, name))));
      throw error;
    } finally {
      signal.removeEventListener('abort', stop);
    }
  }

  private async copyServer(master: ServerState): Promise<void> {
    const snapshot = await this.begin(master);
    try {
      const file = await writeSnapshot(
        this.place,
        this.id,
        'dump.rdb',
        withoutSessions(this.counted(snapshot)),
      );
      this.files.push({ ...file, position: snapshot.position, slots: null });
    } finally {
      snapshot.close();
    }
  }

  /** A snapshot has a slot whole if the master had it settled both before and after the snapshot's offset. */
  private async copyShard(master: NodeState, name: string): Promise<void> {
    const { keysOfSlots } = await import('./slot-filter.js');
    const beginning = this.begin(master);
    const [begun, watched] = await Promise.allSettled([beginning, this.watchSlots(master, beginning)]);
    if (begun.status === 'rejected') throw begun.reason;
    const snapshot = begun.value;
    try {
      if (watched.status === 'rejected') throw watched.reason;
      const states = watched.value;
      const { replid, offset } = snapshot.position;
      if (states.at(-1)?.replid !== replid || states.some(({ isMaster }) => !isMaster))
        throw sourceError(master.address, 'it was replaced as master');
      const from = states
        .slice(0, -1)
        .findLastIndex((state) => state.replid !== replid || state.offset <= offset);
      const settled = states.slice(from).map(settledSlots);
      const slots = this.taken.map((isTaken, slot) =>
        Number(isTaken === 0 && settled.every((mask) => mask[slot] === 1)),
      );
      slots.forEach((isOwn, slot) => (this.taken[slot] |= isOwn));
      const bytes = keysOfSlots(this.counted(snapshot), slots, (module) =>
        this.listener.onWarning(
          `${snapshot.server}: the data of module ${module} that belong to no key are left out`,
        ),
      );
      const file = await writeSnapshot(this.place, this.id, name, bytes);
      this.files.push({ ...file, position: null, slots: rangesIn((slot) => slots[slot] === 1) });
    } finally {
      snapshot.close();
    }
  }

  /** The states of a master from now until after its snapshot has begun. */
  private async watchSlots(master: NodeState, beginning: Promise<unknown>): Promise<NodeState[]> {
    const begun = new AbortController();
    void Promise.allSettled([beginning]).then(() => begun.abort());
    const states = [master];
    for (let isLast = false; !isLast;) {
      await delay(this.machine.timers, SLOT_POLL_MS, begun.signal);
      isLast = begun.signal.aborted;
      states.push(await readNode(this.masters.servers, master.address));
    }
    return states;
  }

  private async copyMovingSlots(assigned: SlotMask): Promise<void> {
    const isLeft = (slot: number): boolean => assigned[slot] === 1 && this.taken[slot] === 0;
    const left = [...assigned.keys()].filter(isLeft);
    if (left.length === 0) return;
    const { MovingSlots } = await import('./moving-slots.js');
    let count = 0;
    const store = async (bytes: Buffer): Promise<void> => {
      const file = await writeSnapshot(this.place, this.id, `moving-${++count}.rdb`, [bytes]);
      this.files.push({ ...file, position: null, slots: rangesIn(isLeft) });
    };
    await new MovingSlots(this.masters, store, this.abort.signal).copy(left);
    this.atMs = this.machine.clock.nowMs();
  }

  private async begin(master: ServerState): Promise<ShardSnapshot> {
    const snapshot = await beginShardSnapshot(this.masters.servers, master, this.tried, this.abort.signal);
    this.atMs = this.machine.clock.nowMs();
    this.servers.push(snapshot.server);
    return snapshot;
  }

  private async *counted({ bytes }: ShardSnapshot): AsyncIterable<Buffer> {
    for await (const chunk of bytes) {
      this.listener.onProgress((this.receivedBytes += chunk.length));
      yield chunk;
    }
  }
}
