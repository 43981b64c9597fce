/** The machine of one server or voter, with what the operator knows about its past. */
import { dirname } from 'node:path/posix';
import type { Keyspace } from '../../../src/data/keyspace/keyspace.js';
import type { FileSystem } from '../../../src/base/platform/virtual/index.js';
import type { SimulatedMember } from '../world/simulated-member.js';
import { DATA_DIRECTORY, NODES_FILE } from './configuration.js';
import { STRANGER } from './outcome.js';

/** No key or value of a plan has a line that begins with `#`. A power failure may have cut the last annotation. */
const ANNOTATIONS = /^#[^\r\n]*\r?\n?/gm;

const AOF_DIRECTORY = `${DATA_DIRECTORY}/appendonlydir/`;

export class Machine {
  /** Whether the operator has started the process, and has not stopped it since. */
  shouldRun = false;
  /** Whether an unrelated server has taken this address. */
  isStranger = false;
  /** The times at which its processes started. */
  readonly startsMs: number[] = [];
  /** When the operator last started, stopped or reset it. */
  disturbedAtMs = 0;
  stoppedAtMs = 0;
  hasLoadedKeys = false;
  /** Whether its latest process has been seen as a replica. If that is a master now, it was promoted. */
  hasBeenReplica = false;
  /** Whether its volume has been that of a synchronized group. */
  hasGroupVolume = false;
  /** Whether its volume is as a master has left it in an orderly stop. */
  hasStoppedAsMaster = false;
  /** Why its latest process could not start. */
  startFailure: string | null = null;
  restoreVolume: (() => void) | null = null;

  constructor(
    readonly member: SimulatedMember,
    readonly isStock: boolean,
  ) {
    this.disk.makeDirectory(DATA_DIRECTORY);
  }

  get name(): string {
    return this.isStranger ? STRANGER : this.member.name;
  }

  get disk(): FileSystem {
    return this.member.host.disk;
  }

  get startedAtMs(): number {
    return this.startsMs.at(-1) ?? 0;
  }

  /** Infinity in the first process. */
  get sinceRestartMs(): number {
    return this.startsMs.length > 1 ? this.member.virtualWorld.nowMs - this.startedAtMs : Infinity;
  }

  /** The keys in memory; null if no server runs, or while it loads. */
  get database(): Keyspace['databases'][number] | null {
    const server = this.member.dataService?.server;
    return server?.persistenceStatus.loading === null ? server.keyspace.databases[0] : null;
  }

  /** The address that the running server replicates; null for a master. */
  get masterHost(): string | null {
    return this.member.dataService?.replication.asReplica?.link.host ?? null;
  }

  writeConfiguration(lines: readonly string[]): void {
    this.disk.put(this.member.configPath, `${lines.join('\n')}\n`);
  }

  /** The files of the volume, with their contents. */
  readVolume(directory = DATA_DIRECTORY): [path: string, text: string][] {
    return this.disk.list(directory).flatMap((name): [string, string][] => {
      const path = `${directory}/${name}`;
      const text = this.disk.text(path);
      return text === null ? this.readVolume(path) : [[path, text]];
    });
  }

  /** A cluster node keeps its identity, because it would otherwise need an operator to join again. */
  emptyVolume(): void {
    const identity = this.disk.text(NODES_FILE);
    this.disk.removeTree(DATA_DIRECTORY);
    this.disk.makeDirectory(DATA_DIRECTORY);
    if (identity !== null) this.disk.put(NODES_FILE, identity);
  }

  /** Leaves the AOF as Redis writes it: without a replication id, an offset, or the files that record its size. */
  removeAofAnnotations(): void {
    for (const [path, text] of this.readVolume()) {
      if (!path.startsWith(AOF_DIRECTORY) || path.endsWith('.manifest')) continue;
      if (path.endsWith('.aof')) this.disk.put(path, text.replace(ANNOTATIONS, ''));
      else {
        this.disk.unlink(path);
        this.disk.syncDirectory(dirname(path));
      }
    }
  }
}
