/** Takes one backup: the snapshots of all shards, and then the manifest. */
import { delay } from '../../../base/platform/delay.js';
import { keySlot, slotOfRange } from '../../../base/resp/key-slot.js';
import { ReplyError } from '../../../client/reply.js';
import { RdbError } from '../../../data/rdb/errors.js';
import { isSameGroup } from '../../../replication/dataset/dataset-comparison.js';
import { joinShards, type DatasetIdentity } from '../../../replication/dataset/identity.js';
import { SlotSet } from '../../../cluster/view/slots.js';
import { hasCode, LocationFull } from '../errors.js';
import { deleteExpired, removeUnfinished, versionsWarning } from '../following/archive-maintenance.js';
import { encodeAccess } from '../format/users-and-settings.js';
import { archiveClock } from '../format/archive-clock.js';
import { openArchive, readCatalog, type Catalog } from '../format/catalog.js';
import { ReplicationHistoryTree } from '../format/replication-history-tree.js';
import { idOf, snapshotName } from '../format/object-names.js';
import { MARKER_KEY } from '../format/incomplete-restore-marker.js';
import { writeManifest, writeSnapshot } from '../format/snapshots.js';
import type { Manifest, SnapshotFile } from '../format/types.js';
import { emptyText, suddenlyEmpty, unownedSlotsText } from '../listing/restore-point-overview.js';
import { claimLocation, foreignLocationError, originOf, type Claimant } from '../location-ownership.js';
import { readAll, type BackupLocation } from '../backup-location.js';
import { assignedSlots, settledSlots, storedRanges } from '../slot-owners.js';
import { accessRevisionOf, NOT_BACKED_UP, readGroupAccess } from './acl-and-config-reader.js';
import { successesOf, type Masters } from './source-masters.js';
import { isNode, readNode, type NodeState, type ServerState } from './server-state.js';
import { sourceError } from './source-connections.js';
import { identityOf } from './source-identity.js';
import { beginShardSnapshot, storeUnfiltered, type ShardSnapshot } from './snapshot-source.js';

/** After a failure of a source the backup begins again. The pauses give a failover time. */
const RETRY_DELAYS_MS = [500, 2000, 5000, 10_000];
const SLOT_POLL_MS = 100;

export interface BackupListener {
  /** The bytes that have arrived in this attempt. */
  onProgress(bytes: number): void;
  onWarning(text: string): void;
}

export interface BackupResult {
  readonly manifest: Manifest;
  /** The addresses of the servers that have sent snapshots. */
  readonly servers: readonly string[];
  /** The number of expired backups that were deleted. */
  readonly deletedCount: number;
}

/**
 * @param keepMs the retention period; null: nothing expires
 * @throws BackupError; the location then has no part of this backup, as far as it can be reached
 */
export async function takeBackup(
  claimant: Claimant,
  keepMs: number | null,
  listener: BackupListener,
  signal: AbortSignal,
): Promise<BackupResult> {
  const { machine, masters, location, takesOver } = claimant;
  const warn = (error: unknown): null => {
    if (!hasCode(error, 'PLACE')) throw error;
    listener.onWarning(error.message);
    return null;
  };
  await masters.read();
  const identity = await openArchive(machine, location, masters.description);
  // Credentials that may write but not list are enough for a backup.
  const catalog = (await readCatalog(location).catch(warn)) ?? {
    ...identity,
    manifests: [],
    summaries: [],
    indexCount: 0,
    problems: [],
  };
  const { system, identity: claimed, warning } = await claimLocation(claimant, catalog, false, signal);
  if (warning !== null) listener.onWarning(warning);
  const clock = archiveClock(machine.clock, catalog);
  const { timers, random } = machine;
  const tidy = async (contents: Catalog, abandonedMs?: number): Promise<number> => {
    const { snapshots, refusal } = await deleteExpired(location, contents, {
      system,
      keepMs,
      nowMs: machine.clock.nowMs(),
      abandonedMs,
    });
    for (const text of [refusal, versionsWarning(location)]) if (text !== null) listener.onWarning(text);
    return snapshots;
  };
  await removeUnfinished(location, machine.clock.nowMs()).catch(warn);
  const tried = new Set<string>();
  let deletedCount: number | null = null;
  for (let failures = 0; ; failures++) {
    const attempt = new Attempt({ clock, timers, random }, masters, location, listener, tried);
    try {
      const states = await masters.read();
      if (isSameGroup(identityOf(states), claimed) === false)
        throw foreignLocationError(location, 'the source has become another dataset during the backup');
      refuseOlderData(catalog, states);
      const member = states.find(accessRevisionOf);
      const found = member && (await readGroupAccess(masters.servers, location.hash, member.address));
      if (typeof found === 'string') listener.onWarning(`${NOT_BACKED_UP}: ${found}`);
      const { manifest: copiedSlots, servers } = await attempt.run(states, signal);
      const access =
        typeof found === 'object' ? await encodeAccess(location, copiedSlots.id, found) : undefined;
      const manifest = {
        ...copiedSlots,
        access,
        origin: { ...originOf(masters, states, system, keepMs), isTakeOver: takesOver },
      };
      await writeManifest(location, identity.archive, manifest);
      await expectFiles(location, manifest);
      const manifests = [...catalog.manifests, manifest];
      if (suddenlyEmpty(manifests).includes(manifest))
        listener.onWarning(`This backup is ${emptyText(manifest)}, and the one before it is not.`);
      const unowned = unownedSlotsText(manifest.files.map(({ slots }) => slots));
      if (unowned !== null) listener.onWarning(`This backup ${unowned}.`);
      const expired = keepMs === null ? 0 : await tidy({ ...catalog, manifests }).catch(warn);
      return { manifest, servers, deletedCount: (deletedCount ?? 0) + (expired ?? 0) };
    } catch (error) {
      if (signal.aborted) throw error;
      if (error instanceof LocationFull && deletedCount === null) {
        listener.onWarning(
          `${error.message}; deleting what has expired or was left unfinished, and trying again`,
        );
        deletedCount = await tidy(catalog, machine.clock.nowMs());
        continue;
      }
      if (!hasCode(error, 'SOURCE') || failures >= RETRY_DELAYS_MS.length) throw error;
      listener.onWarning(`${error.message}; trying again`);
      await delay(machine.timers, RETRY_DELAYS_MS[failures], signal);
    }
  }
}

/** Refuses data that are older than the last backup. A replica whose link hangs looks current while its master does not respond. */
function refuseOlderData(catalog: Catalog, states: readonly ServerState[]): void {
  for (const { address, replid, offset, isMaster } of states)
    if (!isMaster && offset < (new ReplicationHistoryTree(catalog).endOf(replid) ?? 0))
      throw sourceError(address, 'it is a replica that lacks writes which the backups have already');
}

/** Another process that found the location full may have deleted the files as abandoned. */
async function expectFiles(location: BackupLocation, { id, files }: Manifest): Promise<void> {
  for (const { name } of files) await readAll(location, snapshotName(id, name), { start: 0, length: 1 });
}

class Attempt {
  private readonly id: string;
  private readonly files: SnapshotFile[] = [];
  private readonly servers: string[] = [];
  private readonly identities: DatasetIdentity[] = [];
  /** The slots that a snapshot has completely. */
  private readonly copiedSlots = new SlotSet();
  private readonly abort = new AbortController();
  private atMs = 0;
  private receivedBytes = 0;

  constructor(
    private readonly machine: Claimant['machine'],
    private readonly masters: Masters,
    private readonly location: BackupLocation,
    private readonly listener: BackupListener,
    private readonly tried: Set<string>,
  ) {
    this.id = idOf(machine.clock.nowMs(), machine.random.hex(8));
  }

  async run(
    states: readonly ServerState[],
    signal: AbortSignal,
  ): Promise<Omit<BackupResult, 'deletedCount'>> {
    const { id, files, location } = this;
    const stop = (): void => this.abort.abort();
    signal.addEventListener('abort', stop);
    if (signal.aborted) stop();
    const nodes = states.filter(isNode);
    const shards = nodes.filter(({ myself }) => myself.slots.length > 0);
    const wasMidRestore = await this.hasMarker(shards);
    const copies =
      nodes.length === 0
        ? [this.copyServer(states[0])]
        : shards.map((node, at) => this.copyShard(node, `shard-${at + 1}.rdb`));
    try {
      await Promise.all(copies);
      await this.copyMovingSlots(assignedSlots(nodes));
      files.sort((a, b) => a.name.localeCompare(b.name, 'en', { numeric: true }));
      const isMidRestore = wasMidRestore || (await this.hasMarker(shards));
      const marked = isMidRestore ? files.map((file) => ({ ...file, isMidRestore })) : files;
      const identity = joinShards(this.identities);
      return {
        manifest: { id, atMs: this.atMs, isWhole: true, files: marked, identity },
        servers: this.servers,
      };
    } catch (error) {
      stop();
      await Promise.allSettled(copies);
      // Retention deletes any files that remain, because they have no manifest.
      await Promise.allSettled(files.map(({ name }) => location.remove(snapshotName(id, name))));
      throw error;
    } finally {
      signal.removeEventListener('abort', stop);
    }
  }

  /**
   * Whether a restore is in progress. Its marker is in one shard, and the other snapshots have other times, so that master is queried
   * before and after them. If it does not say, its snapshot decides.
   */
  private async hasMarker(shards: readonly NodeState[]): Promise<boolean> {
    const owner = shards.find((shard) => settledSlots(shard).has(keySlot(MARKER_KEY)));
    if (owner === undefined) return false;
    // A backup's user is permitted PEXPIRETIME, but not necessarily EXISTS. Only a missing key gives -2.
    const replies = await successesOf([
      this.masters.servers.pipeline(owner.address, [['PEXPIRETIME', MARKER_KEY]]),
    ]);
    const expiry = replies.at(0)?.[0];
    return expiry instanceof ReplyError
      ? expiry.code === 'RESTORING'
      : typeof expiry === 'number' && expiry !== -2;
  }

  private async copyServer(master: ServerState): Promise<void> {
    this.files.push(await storeUnfiltered(this.location, this.id, await this.begin(master)));
  }

  /**
   * Copies one shard. A snapshot has all keys of a slot if the master owned it, and was not migrating it, both before and after the
   * snapshot's offset.
   */
  private async copyShard(master: NodeState, name: string): Promise<void> {
    const { rewritten } = await import('../snapshot-rewriting.js');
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
      const slots = settled.reduce((common, each) => common.intersection(each)).difference(this.copiedSlots);
      this.copiedSlots.addAll(slots);
      let keys = 0;
      // A node may also have keys of slots that arrive or have left.
      const bytes = rewritten(snapshot.bytes, {
        onEntry(entry, writer) {
          if (!slots.has(slotOfRange(entry.key.bytes, entry.key.start, entry.key.end))) return;
          writer.copy(entry);
          keys++;
        },
        onModuleAux: (module) =>
          this.listener.onWarning(
            `${snapshot.server}: the data of module ${module} that belong to no key are left out`,
          ),
      });
      const file = await writeSnapshot(this.location, this.id, name, bytes, snapshot.expectedBytes);
      this.files.push({ ...file, position: null, slots: storedRanges(slots), keys });
    } catch (error) {
      throw error instanceof RdbError
        ? sourceError(master.address, `its snapshot cannot be read: ${error.message}`)
        : error;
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

  private async copyMovingSlots(assigned: SlotSet): Promise<void> {
    const left = assigned.difference(this.copiedSlots);
    if (left.size === 0) return;
    const { MigratingSlotCopier } = await import('./migrating-slot-copier.js');
    let count = 0;
    const store = async (bytes: Buffer, keys: number): Promise<void> => {
      const file = await writeSnapshot(this.location, this.id, `moving-${++count}.rdb`, [bytes]);
      this.files.push({ ...file, position: null, slots: storedRanges(left), keys });
    };
    await new MigratingSlotCopier(this.masters, store, this.abort.signal).copy([...left]);
    this.atMs = this.machine.clock.nowMs();
  }

  private async begin(master: ServerState): Promise<ShardSnapshot> {
    const snapshot = await beginShardSnapshot(this.masters.servers, master, this.tried, this.abort.signal);
    this.atMs = this.machine.clock.nowMs();
    this.servers.push(snapshot.server);
    this.identities.push(snapshot.identity);
    return { ...snapshot, bytes: this.counted(snapshot) };
  }

  private async *counted({ bytes }: ShardSnapshot): AsyncIterable<Buffer> {
    for await (const chunk of bytes) {
      this.listener.onProgress((this.receivedBytes += chunk.length));
      yield chunk;
    }
  }
}
