/** Finds this machine in the list of members, and the addresses to listen on. */
import { join } from 'node:path';
import { Addresses, MEMBER_DIRECTORY } from '../../../instance/launch/member-files.js';
import type { Logger } from '../../../base/log/logger.js';
import { delay } from '../../../base/platform/delay.js';
import { interfaceAddresses, machineName, mayBindAnyAddress } from '../../../base/platform/node/machine.js';
import {
  addressFamily,
  isLinkLocal,
  isLoopbackHost,
  isNumericAddress,
  isWildcard,
} from '../../../base/platform/ip-address.js';
import type { Platform } from '../../../base/platform/platform.js';
import { hostOf } from '../../../member/addresses/known-addresses.js';
import { hostsForName } from '../../../member/addresses/bind-addresses.js';
import { savedName } from '../../../member/directory/member-directory.js';
import { ServeError } from '../../../member/model/errors.js';
import { parseMemberName, type MemberList, type MemberName } from '../../../member/model/member-list.js';
import { waiting } from '../../../member/model/status-conditions.js';
import { StatusConditionLog } from '../../../member/status-condition-log.js';
import { listeningError } from './port-checks.js';
import type { ServeFlags } from './serve-flags.js';

const RETRY_MS = 250;
/** If its own name has not resolved after this time, a member starts without the name server. */
const LOCAL_NAME_TIMEOUT_MS = 2000;

export interface LocalIdentity {
  readonly self: MemberName;
  /** The addresses to listen on; at least one. */
  readonly bindHosts: readonly string[];
}

/** Waits while names do not resolve, because the DNS records of a new machine may appear late. @throws ServeError */
export async function findLocalIdentity(
  platform: Platform,
  flags: ServeFlags,
  list: MemberList,
  log: Logger,
): Promise<LocalIdentity> {
  const notes = new StatusConditionLog(platform.clock, log);
  const known = Addresses.read(platform.disk, join(flags.dir, MEMBER_DIRECTORY));
  await refreshLocalName(platform, flags, known);
  platform.network.useAddressBook?.({
    lastAddresses: (name) => known.lastAddresses(name),
    localHostFor: () => null,
  });
  for (;;) {
    const identity = await tryToFind(platform, flags, list);
    if (typeof identity !== 'string') {
      if (await isHiddenByBind(platform, flags, list, identity))
        log.warning(
          `With --bind ${flags.bind} the members on other machines cannot reach this one. Add the address that ${hostOf(identity.self)} resolves to, or omit --bind.`,
        );
      return identity;
    }
    notes.replace([waiting(identity)]);
    await delay(platform.timers, RETRY_MS);
  }
}

/**
 * Resolves this member's own name. A member keeps its listeners until it exits, so it waits longer than a connection does before falling
 * back to the last known address.
 */
async function refreshLocalName(
  { disk, network, timers }: Platform,
  flags: ServeFlags,
  known: Addresses,
): Promise<void> {
  const self = savedName(disk, flags.dir);
  if (self === null || known.lastAddresses(hostOf(self)) === null) return;
  const resolved = new AbortController();
  const resolution = network.resolve(hostOf(self), (error, _first, _isLastKnown, all) => {
    if (error === null) known.byName.set(hostOf(self), all);
    resolved.abort();
  });
  await delay(timers, LOCAL_NAME_TIMEOUT_MS, resolved.signal);
  resolution.cancel();
}

/** Returns this member's identity, or a sentence about the unresolved name that it is waiting for. */
async function tryToFind(
  platform: Platform,
  flags: ServeFlags,
  list: MemberList,
): Promise<LocalIdentity | string> {
  const isProxy = flags.proxyOnly === true;
  const found = isProxy
    ? { self: parseMemberName('localhost', flags.port) }
    : await findSelf(platform, flags, list);
  if (typeof found === 'string') return found;
  const { self } = found;
  const bind = flags.bind ?? (isProxy ? '127.0.0.1' : undefined);
  const bindHosts =
    bind === undefined ? await hostsOfName(platform, self, list) : await hostsOfFlag(platform, bind, self);
  return typeof bindHosts === 'string' ? bindHosts : { self, bindHosts };
}

/**
 * Whether `--bind` makes this member unreachable for the others. That is not an error, because a sidecar may forward connections to
 * loopback.
 */
async function isHiddenByBind(
  platform: Platform,
  { bind, proxyOnly }: ServeFlags,
  list: MemberList,
  { bindHosts }: LocalIdentity,
): Promise<boolean> {
  if (bind === undefined || proxyOnly === true || list.names.length === 1) return false;
  return bindHosts.every(isLoopbackHost) && isAnyRemote(platform, list);
}

async function findSelf(
  platform: Platform,
  flags: ServeFlags,
  list: MemberList,
): Promise<Pick<LocalIdentity, 'self'> | string> {
  const named = namedCandidates(flags, list);
  const candidates = named.length > 0 ? named : await localCandidates(platform, flags, list);
  if (typeof candidates === 'string') return candidates;
  const saved = savedName(platform.disk, flags.dir);
  const self = candidates.length === 1 ? candidates[0] : candidates.find((name) => name === saved);
  if (self !== undefined) return { self };
  const problem =
    candidates.length === 0
      ? `this machine (${machineName()}) has none of the names and addresses in the list of members, as is usual behind NAT`
      : `${candidates.join(' and ')} are all on this machine`;
  throw new ServeError('BAD_LIST', `${problem}. Name this member with --self.`);
}

/** The members that `--self` or the machine's name stands for. A short name stands for all names that begin with it. */
function namedCandidates(flags: ServeFlags, { names }: MemberList): MemberName[] {
  const wanted = (flags.self ?? machineName()).toLowerCase();
  const isNamed = (host: string): boolean =>
    host === wanted ||
    (!isNumericAddress(host) && (host.startsWith(`${wanted}.`) || wanted.startsWith(`${host}.`)));
  const byHost = names.filter((name) => isNamed(hostOf(name)));
  if (flags.self === undefined) return byHost;
  const self = parseMemberName(flags.self, flags.port);
  if (names.includes(self)) return [self];
  if (byHost.length > 0) return byHost;
  throw new ServeError('BAD_LIST', `--self ${flags.self} is not in the list of members, ${names.join(',')}`);
}

async function localCandidates(
  platform: Platform,
  flags: ServeFlags,
  { names }: MemberList,
): Promise<MemberName[] | string> {
  const addresses = await Promise.all(names.map((name) => addressesOf(platform, hostOf(name))));
  const local = await localAmong(platform, addresses.flat());
  const namesWith = (wanted: readonly string[]): MemberName[] =>
    names.filter((_, index) => addresses[index].some((address) => wanted.includes(address)));
  // `--bind` distinguishes several members on one machine, and identifies an address that keepalived has not brought up yet.
  const bound = namesWith(splitAddresses(flags.bind ?? ''));
  if (bound.length > 0) return bound;
  const unresolved = names.filter((_, index) => addresses[index].length === 0).map(hostOf);
  if (local.length > 0 || unresolved.length === 0) return namesWith(local);
  return `Waiting for ${unresolved.join(', ')} to resolve, because no other name in the list resolves to this machine.`;
}

async function hostsOfName(
  platform: Platform,
  self: MemberName,
  list: MemberList,
): Promise<string[] | string> {
  const host = hostOf(self);
  const addresses = await addressesOf(platform, host);
  if (addresses.length === 0) return `Waiting for the name ${host} to resolve.`;
  const local = await localAmong(platform, addresses);
  const isPlain =
    isLoopbackHost(host) || !addresses.some((each) => isLoopbackHost(each) || isLinkLocal(each));
  const hasRemoteMember = !isPlain && (await isAnyRemote(platform, list));
  const hosts = await usable(platform, hostsForName({ addresses, local, hasRemoteMember }));
  if (hosts.length > 0) return hosts;
  return `This machine cannot listen on ${addresses.join(' or ')}, the address of ${host}. Waiting for that to change; --bind sets another address to listen on.`;
}

async function hostsOfFlag(platform: Platform, bind: string, self: MemberName): Promise<string[] | string> {
  const hosts: string[] = [];
  for (const word of splitAddresses(bind)) {
    const addresses = await addressesOf(platform, word);
    if (addresses.length === 0) return `Waiting for the name ${word} to resolve.`;
    const localAddresses = await usable(
      platform,
      isNumericAddress(word)
        ? await expandWildcard(platform, word, self)
        : await localAmong(platform, addresses),
    );
    const problem = `--bind ${word} is not an address of this machine`;
    if (localAddresses.length === 0 && isNumericAddress(word))
      throw new ServeError(
        'BAD_LIST',
        `${problem}. Behind NAT, give the machine's private address, or omit --bind.`,
      );
    if (localAddresses.length === 0)
      return `${problem}, but ${addresses.join(' and ')}. Waiting for that to change.`;
    for (const host of localAddresses) hosts.push(host);
  }
  if (hosts.length === 0) throw new ServeError('BAD_SETTING', '--bind needs an address');
  const isCovered = (host: string): boolean =>
    !isWildcard(host) &&
    hosts.some((other) => isWildcard(other) && addressFamily(other) === addressFamily(host));
  // The order matters, because a cluster node announces the first address.
  return [...new Set(hosts)]
    .filter((host) => !isCovered(host))
    .sort(
      (a, b) => Number(isLoopbackHost(a)) - Number(isLoopbackHost(b)) || addressFamily(a) - addressFamily(b),
    );
}

/**
 * Expands a wildcard: `::` stands for all addresses. So does `0.0.0.0`, the container image's default, if the member's name has only IPv6
 * addresses.
 */
async function expandWildcard(platform: Platform, address: string, self: MemberName): Promise<string[]> {
  if (!isWildcard(address)) return [address];
  const localAddresses = address === '::' ? ['::'] : await addressesOf(platform, hostOf(self));
  return localAddresses.length > 0 && localAddresses.every((each) => addressFamily(each) === 6)
    ? ['0.0.0.0', '::']
    : [address];
}

/** A name that does not resolve yet counts as remote. */
async function isAnyRemote(platform: Platform, { names }: MemberList): Promise<boolean> {
  const all = await Promise.all(names.map((name) => addressesOf(platform, hostOf(name))));
  return all.some((addresses) => addresses.length === 0 || !addresses.every(isLoopbackHost));
}

function splitAddresses(text: string): string[] {
  return text.split(/[\s,]+/).flatMap((word) => (word === '' ? [] : [word.replace(/^\[(.*)\]$/, '$1')]));
}

/** Empty if the name does not resolve. */
function addressesOf({ network }: Platform, host: string): Promise<readonly string[]> {
  return new Promise((resolve) =>
    network.resolve(host, (_error, _first, _isLastKnown, all) => resolve([...new Set(all)])),
  );
}

/**
 * Returns the addresses that belong to this machine. With `ip_nonlocal_bind` a machine can listen on any address, so the network interfaces
 * decide if they have one of the addresses.
 */
async function localAmong(platform: Platform, addresses: readonly string[]): Promise<string[]> {
  const possible = await usable(platform, addresses);
  const onInterfaces = interfaceAddresses();
  const localAddresses = possible.filter(
    (address) => isLoopbackHost(address) || onInterfaces.includes(canonical(address)),
  );
  // An interface without a cable is not listed, and a sandbox may hide all.
  return localAddresses.length === 0 && !mayBindAnyAddress() ? possible : localAddresses;
}

/** The system's spelling of an address. */
function canonical(address: string): string {
  const url = `tcp://[${address}]`;
  return URL.canParse(url) ? new URL(url).hostname.slice(1, -1) : address;
}

async function usable(platform: Platform, hosts: readonly string[]): Promise<string[]> {
  const errors = await Promise.all(hosts.map((host) => listeningError(platform, { host, port: 0 })));
  return hosts.filter((_, index) => errors[index] === null);
}
