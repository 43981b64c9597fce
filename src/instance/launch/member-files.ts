/**
 * The files through which a member of `vedette serve` and its servers exchange what no command can carry: the addresses that are needed
 * before the first connection, and the reason why a server has not started. They are in the same directory as the server's configuration.
 */
import { dirname, join } from 'node:path';
import type { ServerConfig } from '../../base/config/server-config.js';
import { isNumericAddress } from '../../base/platform/ip-address.js';
import type { AddressBook, Disk } from '../../base/platform/platform.js';
import { isSystemError } from '../../base/platform/system-errors.js';
import { sharedDirectoryOf, STATE_FILE } from '../administration/member-paths.js';

export const MEMBER_DIRECTORY = 'member';
export const LOCK_FILE = 'member.lock';
export const LOAD_FAILURE_FILE = 'load-failure.txt';
export const ADDRESSES_FILE = 'addresses.txt';

/** The directory `member/` if a member has started this process; null otherwise. */
export function memberDirectoryOf({ filePath }: ServerConfig, disk: Disk): string | null {
  if (filePath === null) return null;
  return disk.statusSync(join(sharedDirectoryOf(filePath, disk), STATE_FILE)) === null
    ? null
    : dirname(filePath);
}

/** Does nothing unless a member has started this server. */
export function reportLoadFailure(config: ServerConfig, disk: Disk, problem: string): void {
  const directory = memberDirectoryOf(config, disk);
  try {
    if (directory !== null) disk.writeFileSync(join(directory, LOAD_FAILURE_FILE), Buffer.from(problem));
  } catch (error) {
    // A write error is ignored, because the log has the problem too, and the member detects a failing disk by itself.
    if (!isSystemError(error)) throw error;
  }
}

/** The content of {@link ADDRESSES_FILE}. Its lines are `name NAME ADDRESS...` and `local HOST PORT ADDRESS`. */
export class Addresses implements AddressBook {
  readonly byName = new Map<string, readonly string[]>();
  private readonly localHosts = new Map<string, string>();

  /** A missing or unreadable file gives no addresses, and corrupt lines are skipped. The member writes the file again. */
  static read(disk: Disk, directory: string): Addresses {
    const addresses = new Addresses();
    let text = '';
    try {
      text = disk.readFileSync(join(directory, ADDRESSES_FILE)).latin1Slice();
    } catch (error) {
      if (!isSystemError(error)) throw error;
    }
    for (const line of text.split('\n')) {
      const [kind, host, ...rest] = line.split(' ');
      if (kind === 'name' && rest.length > 0 && rest.every(isNumericAddress))
        addresses.byName.set(host, rest);
      if (kind === 'local' && rest.length === 2 && isNumericAddress(rest[1]))
        addresses.setLocalHost(host, Number(rest[0]), rest[1]);
    }
    return addresses;
  }

  get text(): string {
    return [
      ...[...this.byName].map(([name, addresses]) => `name ${name} ${addresses.join(' ')}\n`),
      ...[...this.localHosts].map(([outer, local]) => `local ${outer} ${local}\n`),
    ].join('');
  }

  lastAddresses(name: string): readonly string[] | null {
    return this.byName.get(name) ?? null;
  }

  localHostFor(host: string, port: number): string | null {
    return this.localHosts.get(`${host} ${port}`) ?? null;
  }

  setLocalHost(host: string, port: number, localHost: string): void {
    this.localHosts.set(`${host} ${port}`, localHost);
  }

  clearLocalHosts(): void {
    this.localHosts.clear();
  }
}

/** The address book of a member's server. It follows the changes of the member's file. */
export function addressBookOf(disk: Disk, configPath: string): AddressBook {
  const directory = sharedDirectoryOf(configPath, disk);
  let version: string | null = null;
  let addresses = new Addresses();
  const current = (): Addresses => {
    const latest = disk.versionSync(join(directory, ADDRESSES_FILE));
    if (latest !== version) addresses = Addresses.read(disk, directory);
    version = latest;
    return addresses;
  };
  return {
    // A shard's server relies on the member's lookups, because otherwise each server of a machine would start its own resolver processes.
    replacesLookUps: directory !== dirname(configPath),
    lastAddresses: (name) => current().lastAddresses(name),
    localHostFor: (host, port) => current().localHostFor(host, port),
  };
}
