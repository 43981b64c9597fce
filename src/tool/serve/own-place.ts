/** Finds this machine in the list of members, and the address to listen on. */
import type { HostAndPort } from '../../client/address.js';
import type { Logger } from '../../log/logger.js';
import { delay } from '../../platform/delay.js';
import { machineName } from '../../platform/node/machine.js';
import { isLoopbackHost, isNumericAddress } from '../../platform/numeric-address.js';
import type { Platform } from '../../platform/platform.js';
import { ServeError } from '../../serve/errors.js';
import { savedName } from '../../serve/folder.js';
import { addressOf, parseMemberName, type MemberList, type MemberName } from '../../serve/member-list.js';
import { Notes } from '../../serve/notes.js';
import type { ServeFlags } from './serve-command.js';

const RETRY_MS = 250;

export interface OwnPlace {
  readonly self: MemberName;
  readonly bindHost: string;
}

/** Waits while names do not resolve, because those of a new machine may come late. @throws ServeError */
export async function findSelf(
  platform: Platform,
  flags: ServeFlags,
  list: MemberList,
  log: Logger,
): Promise<OwnPlace> {
  const notes = new Notes(platform.clock, log);
  for (;;) {
    const place = await tryToFind(platform, flags, list);
    if (typeof place !== 'string') return place;
    notes.replace([place]);
    await delay(platform.timers, RETRY_MS);
  }
}

/** Returns the place, or a sentence about the name that it waits for. */
async function tryToFind(
  platform: Platform,
  flags: ServeFlags,
  list: MemberList,
): Promise<OwnPlace | string> {
  const named = namedCandidates(flags, list);
  const candidates = named.length > 0 ? named : await localCandidates(platform, list);
  if (typeof candidates === 'string') return candidates;
  const saved = savedName(platform.disk, flags.dir);
  const self = candidates.length === 1 ? candidates[0] : candidates.find((name) => name === saved);
  if (self === undefined) {
    const problem =
      candidates.length === 0
        ? `this machine (${machineName()}) has none of the names and addresses in the list of members`
        : `${candidates.join(' and ')} are all on this machine`;
    throw new ServeError('BAD_LIST', `${problem}. Name this member with --self.`);
  }
  const host = flags.bind ?? hostOf(self);
  const address = await addressFor(platform, host);
  if (address === null) return `Waiting for the name ${host} to resolve.`;
  if (!(await isLocal(platform, address))) {
    const problem = `${host} is not an address of this machine`;
    if (isNumericAddress(host))
      throw new ServeError('BAD_LIST', `${problem}. Give the address to listen on with --bind.`);
    return `${problem}, but ${address}. Waiting for that to change; --bind names another address to listen on.`;
  }
  // Debian gives a machine's own name the address 127.0.1.1, which the other members cannot reach.
  const isOnlyAlias =
    flags.bind === undefined &&
    isLoopbackHost(address) &&
    !isLoopbackHost(host) &&
    (await hasRemoteMember(platform, list));
  return { self, bindHost: isOnlyAlias ? '0.0.0.0' : address };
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

async function localCandidates(platform: Platform, { names }: MemberList): Promise<MemberName[] | string> {
  const addresses = await Promise.all(names.map((name) => addressFor(platform, hostOf(name))));
  const areLocal = await Promise.all(
    addresses.map(async (address) => address !== null && isLocal(platform, address)),
  );
  const local = names.filter((_, index) => areLocal[index]);
  const unresolved = names.filter((_, index) => addresses[index] === null).map(hostOf);
  if (local.length > 0 || unresolved.length === 0) return local;
  return `Waiting for ${unresolved.join(', ')} to resolve, because no other name in the list leads to this machine.`;
}

/** A name that does not resolve yet counts as remote. */
async function hasRemoteMember(platform: Platform, { names }: MemberList): Promise<boolean> {
  const addresses = await Promise.all(names.map((name) => addressFor(platform, hostOf(name))));
  return addresses.some((address) => address === null || !isLoopbackHost(address));
}

function hostOf(name: MemberName): string {
  return addressOf(name, 'clients').host;
}

function addressFor({ network }: Platform, host: string): Promise<string | null> {
  return new Promise((resolve) =>
    network.resolve(host, (error, address) => resolve(error === null ? address : null)),
  );
}

async function isLocal(platform: Platform, host: string): Promise<boolean> {
  return (await listeningError(platform, { host, port: 0 })) === null;
}

/** Listens for a moment. Resolves to null if that is possible. */
export function listeningError(
  { network }: Platform,
  address: HostAndPort,
): Promise<NodeJS.ErrnoException | null> {
  return new Promise((resolve) =>
    network.listen(
      address,
      {},
      (connection) => connection.destroy(),
      (error, listener) => {
        listener?.close();
        resolve(error);
      },
    ),
  );
}
