/** The addresses on which a member listens. */
import { addressFamily, isLinkLocal, isLoopbackHost, isWildcard } from '../../base/platform/ip-address.js';
import type { Listener, Network } from '../../base/platform/platform.js';
import type { AccessSettings } from '../model/settings.js';

type Binding = Pick<AccessSettings, 'bindHost' | 'otherBindHosts'>;

const WILDCARDS = [
  { family: 4, wildcard: '0.0.0.0' },
  { family: 6, wildcard: '::' },
] as const;

export interface NameResolution {
  /** The addresses that the member's name has on this machine. */
  readonly addresses: readonly string[];
  /** The subset of `addresses` on which this machine can listen. */
  readonly local: readonly string[];
  /** Whether any other member has an address that is not a loopback address. */
  readonly hasRemoteMember: boolean;
}

/** The addresses to listen on without `--bind`, IPv4 first. */
export function hostsForName({ addresses, local, hasRemoteMember }: NameResolution): string[] {
  // Debian maps a machine's own name to 127.0.1.1, and Fedora to a link-local address. Other members reach the machine at different
  // addresses, so it listens on all.
  if (hasRemoteMember && addresses.some((address) => isLoopbackHost(address) || isLinkLocal(address)))
    return WILDCARDS.map(({ wildcard }) => wildcard);
  return WILDCARDS.flatMap(({ family, wildcard }) => {
    const inFamily = addresses.filter(
      (address) => addressFamily(address) === family && !isLinkLocal(address),
    );
    const bindable = inFamily.filter((address) => local.includes(address));
    // An address that is not on this machine belongs to a NAT, which may forward connections to any local address.
    return bindable.length === 0 && inFamily.some((address) => !isLoopbackHost(address))
      ? [wildcard]
      : bindable;
  });
}

export function bindHostsOf({ bindHost, otherBindHosts = [] }: Binding): string[] {
  return [bindHost, ...otherBindHosts];
}

/** The address at which a process of this machine reaches the member. */
export function localHostOf({ bindHost }: Binding): string {
  if (!isWildcard(bindHost)) return bindHost;
  return bindHost === '::' ? '::1' : '127.0.0.1';
}

/** A network whose `listen` opens the port on all addresses of the member, or on none. */
export function listeningOnAll(network: Network, binding: Binding): Network {
  const listen: Network['listen'] = (address, options, onConnection, onReady) => {
    if ('path' in address) return network.listen(address, options, onConnection, onReady);
    const hosts = bindHostsOf(binding);
    const opened: Listener[] = [];
    const close = (): void => opened.forEach((listener) => listener.close());
    const openNext = (): void => {
      if (opened.length === hosts.length) return onReady(null, { address: opened[0].address, close });
      network.listen({ ...address, host: hosts[opened.length] }, options, onConnection, (error, listener) => {
        if (listener === null) {
          close();
          return onReady(error, null);
        }
        opened.push(listener);
        openNext();
      });
    };
    openNext();
  };
  return {
    listen,
    connect: (...args) => network.connect(...args),
    resolve: (...args) => network.resolve(...args),
  };
}
