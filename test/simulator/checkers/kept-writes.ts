/**
 * With `data-loss-guards`, an acknowledged write of a plain group is in the end on a master or in a saved file. Otherwise the event
 * that removed its last copy must be one of these:
 *
 * - A fault or an operator ended the process that had it, or destroyed the disk with its saved file.
 * - A fault interrupted the load of a snapshot, for which the replica had already dropped its dataset.
 * - An operator's command, such as CLUSTER REPLICATE, dropped the dataset.
 * - A server that keeps nothing on disk resynchronized within its group. That excuses the tail of a failover. It excuses a write
 *   that the master has lost in a restart only if nothing can promote the server, or if that has restarted too, from a leftover snapshot.
 * - The server had saved the write, and has deleted that routine file for a newer one of the same kind, or on a full disk.
 *
 * A write may also be missing if any server has deleted it for an operator's FLUSHALL or slot move, because a server that was away
 * then drops it with good reason. migrated-keys.ts and atomic-slot-moves.ts judge the moves.
 */
import { codeOf, isSystemError } from '../../../src/base/platform/system-errors.js';
import { keySlot } from '../../../src/base/resp/key-slot.js';
import type { DataService } from '../../../src/instance/launch/data-server.js';
import type { Fault } from '../faults/fault.js';
import { finalMasters } from '../run/final-masters.js';
import type { Scene } from '../run/scene.js';
import { KEY_PREFIX, type Write } from '../workload/write-ledger.js';
import type { SimulatedMember } from '../world/simulated-member.js';
import { MASTER_NAME } from '../world/simulated-sentinels.js';

const SAVED_FILE = /^(lost-writes|lost-data|rewound-writes|rewound-data|replaced-data)-.*\.(aof|rdb)$/;
/** The names of the keys are too short to be compressed. */
const KEYS = new RegExp(`${KEY_PREFIX}\\d+`, 'g');

/** An event that has removed copies of writes. */
interface Removal {
  readonly text: string;
  /** Why the removal is allowed; null if the rule has no exception for it. */
  excuse: string | null;
  readonly savedIn?: SavedFile;
}

interface SavedFile {
  readonly server: SimulatedMember;
  readonly name: string;
  /** The saved files that the server had at that time. */
  readonly otherSavedFiles: readonly string[];
}

export function checkKeptWrites(scene: Scene): void {
  const { plan } = scene;
  // For these plans durable-writes.ts checks a stricter rule.
  if (plan.kind === 'serve' || plan.durability !== undefined || plan.unguarded !== undefined) return;
  const removals = new Removals(scene);
  scene.on('settled', () => {
    const masters = finalMasters(scene).map(({ service }) => service.server.keyspace.databases[0]);
    const saved = new Set(scene.world.members.flatMap((server) => [...savedWrites(scene, server).keys()]));
    const unexcused = new Map<string, Write[]>();
    for (const write of scene.writes.acknowledged) {
      if (masters.some((database) => database.exists(write.key))) continue;
      const removal = removals.latest.get(write);
      const outcome = saved.has(write)
        ? 'saved in a file'
        : (removals.ordered.get(write) ?? excuseOf(removal));
      const text = removal?.text ?? 'no known event removed them';
      if (outcome === null) unexcused.set(text, [...(unexcused.get(text) ?? []), write]);
      else scene.emit('counted', `writes not in the group: ${outcome}`);
    }
    for (const [text, writes] of unexcused)
      scene.violate(
        'kept-writes',
        `${writes.length} acknowledged writes are gone, first ${writes[0].key}: ${text}`,
      );
  });
}

function excuseOf(removal: Removal | undefined): string | null {
  if (removal?.savedIn === undefined) return removal?.excuse ?? null;
  const { server, name, otherSavedFiles } = removal.savedIn;
  if (name.startsWith('lost-')) return null;
  const isSuccessor = (other: string): boolean =>
    !otherSavedFiles.includes(other) && kindOf(other) === kindOf(name);
  return savedFilesOf(server).some(isSuccessor) ? 'retention limit' : null;
}

/** Records the latest event that has removed a copy of each write. */
class Removals {
  readonly latest = new Map<Write, Removal>();
  /** The writes that an operator has deleted, with the cause. */
  readonly ordered = new Map<Write, string>();
  /** By server: the writes that it had in memory when a process ended. */
  private readonly heldAtEnd = new Map<string, Set<Write>>();
  /** By server: the removal of its dataset for a snapshot that it has not loaded yet. */
  private readonly loads = new Map<string, Removal>();

  constructor(private readonly scene: Scene) {
    scene.on('composed', (member) => {
      if (member.dataService !== null) this.watch(member, member.dataService);
    });
    scene.on('ending', (member) => this.recordExit(member));
    scene.on('files-lost', (name, which) => {
      if (which === 'all') this.recordDiskLoss(scene.world.member(name));
    });
    scene.on('turn', ({ name }, { server: { persistenceStatus } }) => {
      if (persistenceStatus.loading !== null) return;
      if (persistenceStatus.isDatasetLost) this.recordInterruptedLoad(name);
      this.loads.delete(name);
    });
  }

  /** The keyspace has no events for removals, so its hooks are wrapped. */
  private watch(member: SimulatedMember, service: DataService): void {
    const { rescuedFiles } = service.persistence;
    const releaseAfter = rescuedFiles.releaseAfter.bind(rescuedFiles);
    rescuedFiles.releaseAfter = (error) => {
      if (!isSystemError(error) || codeOf(error) !== 'ENOSPC') return releaseAfter(error);
      const removal = {
        text: `${member.name} freed its disk ${this.now}`,
        excuse: 'routine file on a full disk',
      };
      for (const [write, name] of savedWrites(this.scene, member))
        if (!name.startsWith('lost-')) this.latest.set(write, removal);
      return releaseAfter(error);
    };
    const { hooks } = service.server.keyspace;
    const { beforeRemoval } = hooks;
    const tableReplaced = hooks.tableReplaced.bind(hooks);
    hooks.tableReplaced = (database, before) => {
      const wasThere = ({ key }: Write): boolean => database.named(key, before).exists;
      if (database.index === 0 && before.size > 0)
        this.recordDroppedDataset(member, service, this.scene.writes.all.filter(wasThere));
      tableReplaced(database, before);
    };
    hooks.beforeRemoval = (entry) => {
      const write = this.scene.writes.of(entry.key);
      if (write !== null) this.recordDeletedKey(member, write);
      beforeRemoval?.(entry);
    };
  }

  private recordDroppedDataset(
    member: SimulatedMember,
    service: DataService,
    writes: readonly Write[],
  ): void {
    const { scene } = this;
    const { server, replication, cluster } = service;
    const isFlush = (fault: Fault): boolean => fault.kind === 'command' && fault.args[0] === 'FLUSHALL';
    if (server.dispatcher.isExecuting && scene.plan.faults.some(isFlush))
      for (const write of writes) this.ordered.set(write, 'FLUSHALL');
    const masterName = scene.world.nameOf(replication.asReplica?.link.host ?? '');
    const text = `${member.name} dropped them for the data of ${masterName} ${this.now}`;
    const isLeavingShard = (cluster?.view.datasetShardId ?? null) !== null;
    const isReassigned = scene.plan.faults.some(
      (fault) => fault.kind === 'replica-move' && fault.target === member.name,
    );
    const isOrdered = server.dispatcher.isExecuting || (isLeavingShard && isReassigned);
    const unsaved: Removal = { text, excuse: isOrdered ? "an operator's command" : null };
    const tail: Removal = { text, excuse: 'tail of a server without files' };
    const { appendonly, save } = server.config.values;
    const mayDropTail = !appendonly && save.length === 0 && !isLeavingShard;
    const hasRestarted = (name: string, write: Write): boolean =>
      this.heldAtEnd.get(name)?.has(write) === true;
    const isCandidate = canBePromoted(scene, member);
    const mustRefuse = (write: Write): boolean =>
      isCandidate && hasRestarted(masterName, write) && !hasRestarted(member.name, write);
    const saved = savedWrites(scene, member);
    const otherSavedFiles = savedFilesOf(member);
    for (const write of writes) {
      const name = saved.get(write);
      if (name !== undefined) {
        const savedIn = { server: member, name, otherSavedFiles: otherSavedFiles };
        this.latest.set(write, { text: `${text}, and ${name} has vanished`, excuse: null, savedIn });
      } else this.latest.set(write, mayDropTail && !mustRefuse(write) ? tail : unsaved);
    }
    this.loads.set(member.name, unsaved);
  }

  private recordDeletedKey({ name }: SimulatedMember, write: Write): void {
    const slot = keySlot(write.key);
    const isMoved = this.scene.plan.faults.some((fault) =>
      fault.kind === 'whole-slot-move'
        ? slot >= fault.slot && slot < fault.slot + fault.count
        : fault.kind === 'slot-move' && fault.slot === slot,
    );
    if (isMoved) this.ordered.set(write, 'slot move');
    else this.latest.set(write, { text: `${name} deleted them ${this.now}`, excuse: null });
  }

  private recordExit({ name, dataService }: SimulatedMember): void {
    if (dataService === null) return;
    this.recordInterruptedLoad(name);
    const [database] = dataService.server.keyspace.databases;
    const held = this.heldAtEnd.get(name) ?? new Set<Write>();
    this.heldAtEnd.set(name, held);
    const removal = { text: `${name} ended ${this.now}`, excuse: 'last copy ended with its process' };
    for (const write of this.scene.writes.all) {
      if (!database.exists(write.key)) continue;
      held.add(write);
      this.latest.set(write, removal);
    }
  }

  private recordDiskLoss(member: SimulatedMember): void {
    const removal = { text: `${member.name} lost its disk ${this.now}`, excuse: 'saved on a lost disk' };
    for (const write of savedWrites(this.scene, member).keys()) this.latest.set(write, removal);
    // The newer files that explain a deleted one go with the disk.
    for (const [write, earlier] of this.latest)
      if (earlier.savedIn?.server === member && excuseOf(earlier) !== null) this.latest.set(write, removal);
  }

  private recordInterruptedLoad(name: string): void {
    const removal = this.loads.get(name);
    if (removal !== undefined) removal.excuse ??= 'interrupted load';
    this.loads.delete(name);
  }

  private get now(): string {
    return `at ${(this.scene.nowMs / 1000).toFixed(3)} s`;
  }
}

/** Sentinels promote only a replica that they know. */
function canBePromoted({ plan, world }: Scene, server: SimulatedMember): boolean {
  const isKnownTo = ({ sentinelService }: SimulatedMember): boolean =>
    sentinelService?.sentinel.masters
      .get(MASTER_NAME)
      ?.servers.some(({ address }) => address.ip === server.address) === true;
  return plan.kind === 'cluster' || world.members.some(isKnownTo);
}

function kindOf(fileName: string): string | undefined {
  return SAVED_FILE.exec(fileName)?.[1];
}

export function savedFilesOf({ name, host: { disk } }: SimulatedMember): string[] {
  return disk.status(`/${name}`) === null
    ? []
    : disk.list(`/${name}`).filter((file) => SAVED_FILE.test(file));
}

/** The writes in a server's saved files, each with the name of a file. */
function savedWrites(scene: Scene, server: SimulatedMember): Map<Write, string> {
  const files = new Map<Write, string>();
  for (const name of savedFilesOf(server)) {
    for (const key of server.fileText(`/${server.name}/${name}`)?.match(KEYS) ?? []) {
      const write = scene.writes.of(key);
      if (write !== null) files.set(write, name);
    }
  }
  return files;
}
