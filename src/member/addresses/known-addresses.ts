/**
 * Caches the resolved addresses of all members' names in the data directory, for the member's components and its next start. So neither a
 * failover nor a restart needs DNS. A `--proxy-only` sidecar does the same.
 */
import { join } from 'node:path';
import { Addresses, ADDRESSES_FILE } from '../../instance/launch/member-files.js';
import { isNumericAddress } from '../../base/platform/ip-address.js';
import type { Platform } from '../../base/platform/platform.js';
import { PRIVATE_FILE_MODE } from '../../base/platform/backup-storage.js';
import type { Contacts } from '../model/peer-contact.js';
import { addressOf, type MemberName } from '../model/member-list.js';
import type { Report } from '../model/status-report.js';
import type { MemberSettings } from '../model/settings.js';
import { RETRY_MS } from '../timeouts.js';
import { localHostOf } from './bind-addresses.js';

export class KnownAddresses {
  private readonly addresses: Addresses;
  private savedText: string;
  private isSaving = false;
  private runs = '';
  private retryAtMs = Infinity;

  /**
   * @param settings null for a sidecar proxy
   * @param onSaveFailure a member needs none, because it reports a failing disk anyway
   */
  constructor(
    private readonly platform: Platform,
    private readonly directory: string,
    private readonly settings: MemberSettings | null,
    private readonly onSaveFailure?: (error: Error) => void,
  ) {
    this.addresses = Addresses.read(platform.disk, this.directory);
    this.savedText = this.addresses.text;
    this.mapSelfToLocalHost();
    platform.network.useAddressBook?.(this.addresses);
  }

  /** The addresses that are valid on other machines too. The member's own name is left out, because it may resolve differently here. */
  get shared(): NonNullable<Report['addresses']> {
    return [...this.addresses.byName].filter(([host]) => !this.localNames.map(hostOf).includes(host));
  }

  /**
   * Resolves the names when a member has appeared or disappeared. Periodic lookups would keep a resolver process alive.
   * @param unlistedMembers new members that are not in the other members' lists yet
   */
  follow(contacts: Contacts, unlistedMembers: readonly MemberName[] = []): void {
    const { network, clock } = this.platform;
    const runs = [...contacts]
      .map(([name, contact]) => `${name} ${contact.kind === 'answered' ? contact.report.runId : ''}`)
      .concat(unlistedMembers.filter((name) => !contacts.has(name)))
      .join();
    if (runs === this.runs && clock.monotonicMs() < this.retryAtMs) return;
    this.runs = runs;
    this.retryAtMs = Infinity;
    for (const host of new Set([...this.localNames, ...contacts.keys(), ...unlistedMembers].map(hostOf))) {
      if (isNumericAddress(host)) continue;
      network.resolve(host, (error, _first, isLastKnown, found) => {
        if (error !== null || isLastKnown) this.retryLater();
        if (error !== null) return this.adoptFromPeers(host, contacts);
        // Last known addresses are stored too, because they are the only results of a DNS server that always misses the timeout.
        const last = this.addresses.lastAddresses(host) ?? [];
        if (last.toSorted().join() !== found.toSorted().join()) this.addresses.byName.set(host, found);
        this.mapSelfToLocalHost();
        this.save();
      });
    }
    this.save();
  }

  private get localNames(): MemberName[] {
    return this.settings === null ? [] : [this.settings.self];
  }

  /** Uses the addresses that another member has for a name, because a new member may never have resolved it. */
  private adoptFromPeers(host: string, contacts: Contacts): void {
    const [, found = []] =
      [...contacts.values()]
        .flatMap((contact) => (contact.kind === 'answered' ? contact.report.addresses : []))
        .find(([name]) => name === host) ?? [];
    if (found.length === 0 || !found.every(isNumericAddress)) return;
    this.addresses.byName.set(host, found);
    this.save();
  }

  /** Lets the proxy and the dashboard reach their own member directly, if its name resolves to another local address or to a NAT. */
  private mapSelfToLocalHost(): void {
    const { addresses, settings } = this;
    if (settings === null) return;
    const { self, list, bindHost, otherBindHosts = [] } = settings;
    addresses.clearLocalHosts();
    if (list.isCluster) return;
    const hostsOf = (name: MemberName): string[] => [
      hostOf(name),
      ...(addresses.lastAddresses(hostOf(name)) ?? []),
    ];
    const { port } = addressOf(self, 'clients');
    // An outdated address of this member may be another member's by now.
    const taken = list.names
      .filter((name) => name !== self && addressOf(name, 'clients').port === port)
      .flatMap(hostsOf);
    for (const host of hostsOf(self)) {
      if ([bindHost, ...otherBindHosts, ...taken].includes(host)) continue;
      for (const kind of ['server', 'sentinel'] as const)
        addresses.setLocalHost(host, addressOf(self, kind).port, localHostOf(settings));
    }
  }

  private save(): void {
    const { text } = this.addresses;
    if (this.isSaving || text === this.savedText) return;
    this.isSaving = true;
    const path = join(this.directory, ADDRESSES_FILE);
    this.platform.disk.replaceFile(path, Buffer.from(text, 'latin1'), PRIVATE_FILE_MODE, (error) => {
      this.isSaving = false;
      if (error !== null) {
        this.onSaveFailure?.(error);
        return this.retryLater();
      }
      this.savedText = text;
      this.save();
    });
  }

  private retryLater(): void {
    this.retryAtMs = this.platform.clock.monotonicMs() + RETRY_MS;
  }
}

export function hostOf(name: MemberName): string {
  return addressOf(name, 'clients').host;
}
