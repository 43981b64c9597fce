/** The options of `vedette up` that put relays between the members and their clients: `--link-faults`, `--bind` and `--announce-host`. */
import { interfaceAddresses } from '../../../base/platform/node/machine.js';
import { addressFamily, isLoopbackHost } from '../../../base/platform/ip-address.js';
import type { Platform } from '../../../base/platform/platform.js';
import { LabError } from '../../topologies/errors.js';
import {
  canRelay,
  FaultNetwork,
  MEMBER_NETWORK,
  RELAY_HOST,
  type Exposure,
} from '../../topologies/fault-network.js';

export interface RelayFlags {
  readonly linkFaults?: true;
  readonly bind?: string;
  readonly announceHost?: string;
  readonly dir?: string;
  readonly watch?: true;
  readonly fast?: true;
  readonly exec?: string;
}

export interface Relays {
  /** A network for one start of a topology, which closes it. Empty without relays. */
  newNetwork(): { readonly network?: FaultNetwork };
  readonly controlHost: string;
  /** Whether other machines can connect. */
  readonly isExposed: boolean;
}

const ALL_ADDRESSES = '0.0.0.0';

/** @throws RangeError for an address that cannot be used; LabError NOT_SUPPORTED */
export async function relaysFor(platform: Platform, flags: RelayFlags): Promise<Relays> {
  const { linkFaults, bind, announceHost, watch, dir, fast, exec } = flags;
  const isRequested = linkFaults === true || bind !== undefined || announceHost !== undefined;
  if (isRequested && !canRelay(platform))
    throw new LabError('NOT_SUPPORTED', '--link-faults, --bind and --announce-host need Linux');
  // The dashboard's button that cuts a member off needs relays. They are enabled for it, unless they would lengthen a measured pause or
  // change saved configuration files.
  const isForButton =
    watch === true && exec === undefined && dir === undefined && !fast && canRelay(platform);
  const exposure = await exposureFor(platform, flags);
  return {
    newNetwork: () => (isRequested || isForButton ? { network: new FaultNetwork(platform, exposure) } : {}),
    controlHost: bind === ALL_ADDRESSES ? bind : (exposure.hosts[0] ?? RELAY_HOST),
    isExposed: exposure.hosts.some((host) => !isLoopbackHost(host)),
  };
}

async function exposureFor(platform: Platform, { bind, announceHost, dir }: RelayFlags): Promise<Exposure> {
  if (announceHost !== undefined && dir !== undefined)
    throw new RangeError('--announce-host cannot be used with --dir, whose files would keep the address');
  const interfaceHosts = interfaceAddresses().filter((address) => addressFamily(address) === 4);
  const announcedHost =
    announceHost === undefined ? RELAY_HOST : await numericHost(platform, announceHost, '--announce-host');
  const bound = bind === undefined ? announcedHost : await numericHost(platform, bind, '--bind');
  if (announcedHost === ALL_ADDRESSES)
    throw new RangeError('--announce-host must be an address that clients can reach');
  if (bound.startsWith(MEMBER_NETWORK))
    throw new RangeError(`The members themselves listen on ${MEMBER_NETWORK}x`);
  if (bound !== ALL_ADDRESSES && !isLoopbackHost(bound) && !interfaceHosts.includes(bound)) {
    const advice = bind === undefined ? `. Behind a NAT, add --bind ${ALL_ADDRESSES}` : '';
    throw new RangeError(`${bound} is not an address of this machine${advice}`);
  }
  // A listener on all addresses would collide with the members, which have the same ports on other loopback addresses.
  const hosts =
    bound === ALL_ADDRESSES
      ? interfaceHosts
      : [bound, ...interfaceHosts.filter((host) => host === announcedHost)];
  return { hosts: [...new Set(hosts)].filter((host) => host !== RELAY_HOST), announcedHost };
}

/** Resolves a host name, because sentinels and cluster nodes announce numeric addresses by default. */
function numericHost({ network }: Platform, host: string, flag: string): Promise<string> {
  return new Promise((resolve, reject) => {
    network.resolve(host, (error, _first, _isLastKnown, all) => {
      const address = error === null ? all.find((each) => addressFamily(each) === 4) : undefined;
      if (address === undefined) reject(new RangeError(`${flag}: ${host} has no IPv4 address`));
      else resolve(address);
    });
  });
}
