/** Follows each acknowledged write through the memory of the servers and their rescued files, by looking at them often. */
import { WINDOW_MS } from './comparison.js';
import { DATA_DIRECTORY } from './configuration.js';
import type { Machine } from './machine.js';
import { STRANGER, type Removal, type WriteFate } from './outcome.js';
import type { Site } from './site.js';

const RESCUED_FILE = /^((lost|rewound|replaced)-data-.*\.rdb|(lost|rewound)-writes-.*\.aof)$/;
/** The tag puts all keys into one shard. */
const KEYS = /\{b\}[\w.]+;/g;

export function keyOf(name: string): string {
  return `{b}${name};`;
}

interface Write {
  readonly key: string;
  readonly acknowledgedBy: string;
  readonly atMs: number;
  readonly sinceRestartMs: number;
  removal: Removal | null;
  /** Whether a server has dropped it for a master that had lost it. */
  wasLostByMaster: boolean;
}

interface RescuedFile {
  readonly sizeBytes: number;
  readonly seenAtMs: number;
  /** Includes keys whose writes are acknowledged only after the file was read. */
  readonly keys: ReadonlySet<string>;
}

/** The copies on one machine. */
class Copies {
  readonly inMemory = new Set<Write>();
  /** In the memory of any process that has ended, and of the latest one. */
  readonly beforeRestart = new Set<Write>();
  atLastEnd: readonly Write[] = [];
  files = new Map<string, RescuedFile>();
}

export class Ledger {
  private readonly writes = new Map<string, Write>();
  private readonly copies: ReadonlyMap<Machine, Copies>;

  constructor(private readonly site: Site) {
    this.copies = new Map(site.servers.map((machine) => [machine, new Copies()]));
    const machineOf = (name: string): Machine | undefined =>
      site.servers.find(({ member }) => member.name === name);
    site.world.onStarted.push(({ name }) => {
      const machine = machineOf(name);
      if (machine === undefined) return;
      machine.hasLoadedKeys = (machine.member.dataService?.server.keyspace.size ?? 0) > 0;
      this.look();
    });
    site.world.onExit.push(({ name }) => {
      const machine = machineOf(name);
      if (machine !== undefined) this.recordEnd(machine);
    });
  }

  acknowledge(key: string, machine: Machine): void {
    const { name: acknowledgedBy, sinceRestartMs } = machine;
    const atMs = this.site.nowMs;
    const write = { key, acknowledgedBy, atMs, sinceRestartMs, removal: null, wasLostByMaster: false };
    this.writes.set(key, write);
    this.copiesOf(machine).inMemory.add(write);
  }

  look(): void {
    for (const machine of this.site.servers) {
      machine.hasBeenReplica ||= machine.masterHost !== null;
      this.lookAtMemory(machine);
      this.lookAtFiles(machine, false);
    }
  }

  /** Called just before a process ends. */
  recordEnd(machine: Machine): void {
    const { site } = this;
    const copies = this.copies.get(machine);
    if (copies === undefined) return;
    this.look();
    const replicas = site.servers.filter(({ masterHost }) => masterHost === machine.member.address);
    for (const write of copies.inMemory) {
      const isUnreplicated = replicas.some((replica) => !this.copiesOf(replica).inMemory.has(write));
      // The replica has had that long to synchronize, but a write of the last moment may be on its way.
      const unreplicatedMs = isUnreplicated && site.nowMs - write.atMs > 1000 ? site.calmMs : 0;
      write.removal = { cause: 'fault', server: machine.name, unreplicatedMs };
      copies.beforeRestart.add(write);
    }
    copies.atLastEnd = [...copies.inMemory];
    copies.inMemory.clear();
  }

  /** Called when the operator has replaced a volume. */
  recordNewVolume(machine: Machine): void {
    if (this.copies.has(machine)) this.lookAtFiles(machine, true);
  }

  /** The number of a server's writes that the master has lost in a restart. */
  countLostByMaster(machine: Machine, master: Machine): number {
    const { beforeRestart, inMemory } = this.copiesOf(master);
    return this.copiesOf(machine).inMemory.intersection(beforeRestart).difference(inMemory).size;
  }

  /** The number of writes that a server lacks, and that a server had when it stopped for good. */
  countMissing(machine: Machine): number {
    const gone = this.site.servers.filter(({ shouldRun, isStranger }) => !shouldRun || isStranger);
    return new Set(gone.flatMap((each) => this.copiesOf(each).atLastEnd)).difference(
      this.copiesOf(machine).inMemory,
    ).size;
  }

  shareWrites(one: Machine, other: Machine): boolean {
    return !this.copiesOf(one).inMemory.isDisjointFrom(this.copiesOf(other).inMemory);
  }

  fates(masterName: string | null): WriteFate[] {
    const all = [...this.copies];
    const placeOf = (write: Write): WriteFate['place'] => {
      const holders = all.filter(([, { inMemory }]) => inMemory.has(write));
      if (holders.length > 0) return holders.some(([{ name }]) => name === masterName) ? 'master' : 'server';
      return all.some(([, { files }]) => files.values().some(({ keys }) => keys.has(write.key)))
        ? 'file'
        : 'nowhere';
    };
    return [...this.writes.values()].map((write) => {
      const { key, acknowledgedBy, sinceRestartMs, removal } = write;
      return { key, acknowledgedBy, sinceRestartMs, place: placeOf(write), removal };
    });
  }

  private lookAtMemory(machine: Machine): void {
    const { database } = machine;
    if (database === null) return;
    const { inMemory } = this.copiesOf(machine);
    for (const write of this.writes.values()) {
      if (database.exists(write.key)) inMemory.add(write);
      else if (inMemory.delete(write)) this.recordResync(machine, write);
    }
  }

  private recordResync(machine: Machine, write: Write): void {
    const master = this.site.serverAt(machine.masterHost);
    const wasLostByMaster = master !== undefined && this.copiesOf(master).beforeRestart.has(write);
    const wasPreventable = machine.isStranger
      ? write.acknowledgedBy === STRANGER
      : wasLostByMaster && this.couldVotersActFirst(master, machine);
    write.wasLostByMaster ||= wasLostByMaster;
    write.removal = {
      cause: 'resync',
      server: machine.name,
      isStock: machine.isStock,
      wasLostByMaster,
      wasPreventable,
    };
  }

  /** A stock replica does not wait for the voters. Only sentinels can be quicker, and only during the delay of the synchronization. */
  private couldVotersActFirst(master: Machine, replica: Machine): boolean {
    const { topology, syncDelaySeconds, persistence } = this.site.setup;
    const hasTime = !replica.isStock || (topology === 'sentinel' && syncDelaySeconds * 1000 >= WINDOW_MS / 2);
    const hasEvidence = !(master.isStock && persistence === 'aof' && master.hasLoadedKeys);
    return hasTime && hasEvidence && this.site.couldReplace(master, replica);
  }

  private lookAtFiles(machine: Machine, isNewVolume: boolean): void {
    const { disk, name: server } = machine;
    const copies = this.copiesOf(machine);
    const before = copies.files;
    copies.files = new Map();
    for (const name of disk.list(DATA_DIRECTORY).filter((each) => RESCUED_FILE.test(each))) {
      const path = `${DATA_DIRECTORY}/${name}`;
      const known = before.get(name);
      const isSame = known !== undefined && known.sizeBytes === disk.status(path)?.sizeBytes;
      copies.files.set(name, isSame ? known : this.read(disk.text(path) ?? ''));
    }
    for (const [file, former] of before) {
      const present = copies.files.get(file);
      if (present === former) continue;
      const hasNewerFile = copies.files.values().some(({ seenAtMs }) => seenAtMs > former.seenAtMs);
      const removedKeys = [...former.keys.difference(present?.keys ?? new Set())];
      for (const write of removedKeys.flatMap((key) => this.writes.get(key) ?? [])) {
        write.removal = isNewVolume
          ? { cause: 'fault', server, unreplicatedMs: 0 }
          : { cause: 'deletion', server, file, wasLostByMaster: write.wasLostByMaster, hasNewerFile };
      }
    }
  }

  private read(text: string): RescuedFile {
    return { sizeBytes: text.length, seenAtMs: this.site.nowMs, keys: new Set(text.match(KEYS)) };
  }

  private copiesOf(machine: Machine): Copies {
    const copies = this.copies.get(machine);
    if (copies === undefined) throw new Error(`${machine.name} is no server of the group`);
    return copies;
  }
}
