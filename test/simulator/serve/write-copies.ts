/**
 * Finds the copies of numbered writes on the machines of `vedette serve`.
 *
 * A server that has loaded its data counts with its dataset, because its AOF also has the keys that it has evicted or moved away.
 * All other files are searched for the names of the keys, which are too short to be compressed.
 */
import { join } from 'node:path';
import type { FileSystem } from '../../../src/base/platform/virtual/disk/file-system.js';
import type { Write } from '../workload/write-ledger.js';
import { KEY_PREFIX } from '../workload/write-ledger.js';
import type { SimulatedMember } from '../world/simulated-member.js';
import { DIRECTORY, type ServedWorld } from './served-world.js';

const KEYS = new RegExp(`${KEY_PREFIX}\\d+\\{\\w\\}`, 'g');

/** Valid for one point in time, because it reads each directory only once. */
export class WriteCopies {
  private readonly keysByDirectory = new Map<string, ReadonlySet<string>>();

  constructor(private readonly world: ServedWorld) {}

  /** Whether the server has the write, or could load it at its next start. */
  isAt(server: SimulatedMember, { key }: Write): boolean {
    if (hasLoaded(server)) return server.dataService!.server.keyspace.databases[0].exists(key);
    return this.keysBelow(server.host.name, logDirectoryOf(server), []).has(key);
  }

  /** Whether any server has the write, or any file in a data directory, such as one that was set aside. */
  isAnywhere(write: Write): boolean {
    const loaded = this.world.components.members.filter(hasLoaded);
    if (loaded.some((server) => this.isAt(server, write))) return true;
    return [...this.world.machines.keys()].some((machine) => {
      const skipped = loaded.filter(({ host }) => host.name === machine).map(logDirectoryOf);
      return this.keysBelow(machine, DIRECTORY, skipped).has(write.key);
    });
  }

  private keysBelow(machine: string, directory: string, skipped: readonly string[]): ReadonlySet<string> {
    const { disk } = this.world.virtualWorld.host(machine);
    const keys =
      this.keysByDirectory.get(machine + directory) ??
      new Set(textsBelow(disk, directory, skipped).flatMap((text) => text.match(KEYS) ?? []));
    this.keysByDirectory.set(machine + directory, keys);
    return keys;
  }
}

export function hasLoaded({ dataService }: SimulatedMember): boolean {
  return dataService?.server.persistenceStatus.loading === null;
}

function logDirectoryOf({ name }: SimulatedMember): string {
  const [, shardDirectory = ''] = name.split('/');
  return join(DIRECTORY, shardDirectory, 'appendonlydir');
}

function textsBelow(disk: FileSystem, path: string, skipped: readonly string[]): string[] {
  const status = skipped.includes(path) ? null : disk.status(path);
  if (status === null) return [];
  if (!status.isDirectory) return [disk.text(path) ?? ''];
  return disk.list(path).flatMap((name) => textsBelow(disk, join(path, name), skipped));
}
