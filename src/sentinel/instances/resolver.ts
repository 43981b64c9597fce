/** Resolves the hosts of addresses without blocking. Names are resolved only if `resolve-hostnames` is on. */
import type { Logger } from '../../base/log/logger.js';
import type { Network } from '../../base/platform/platform.js';
import { isNumericAddress } from '../../base/platform/ip-address.js';
import { addressOf, withIp, type InstanceAddress } from './address.js';
import type { SentinelOptions } from '../configuration/configuration.js';

/** Peers can send any number of names. Beyond this number the oldest one is forgotten. */
const MAX_NAMES = 10_000;
const MAX_CHECKED_NAMES = 30;
/** For this long a name server may return the former address of a machine. */
export const STALE_NAME_MS = 300_000;

interface LastLookUp {
  /** Empty if the name has never resolved. */
  readonly ip: string;
  readonly hasFailed: boolean;
  readonly hasSeveralIps: boolean;
}

export class Resolver {
  readonly #last = new Map<string, LastLookUp>();

  constructor(
    private readonly network: Network,
    private readonly options: SentinelOptions,
    private readonly log: Logger,
  ) {}

  /** The address with the IP address that its name had last, without a look-up. */
  known(host: string, port: number): InstanceAddress {
    const last = this.#last.get(host);
    return last === undefined ? addressOf(host, port) : { host, ip: last.ip, port };
  }

  /** Whether the last look-up of a name has failed, so that its IP address may be outdated. */
  isFailing(host: string): boolean {
    return this.#last.get(host)?.hasFailed === true;
  }

  /** The host to connect to. The network tries all addresses of a name, and the instance may listen on only one of them. */
  hostToConnect({ host, ip }: InstanceAddress): string {
    return this.#last.get(host)?.hasSeveralIps === true ? host : ip;
  }

  /** Calls back with the resolved address, immediately for an IP address; with null if the name has never resolved. */
  resolve(address: InstanceAddress, callback: (resolved: InstanceAddress | null) => void): void {
    const { host } = address;
    if (isNumericAddress(host)) {
      callback(withIp(address, host));
      return;
    }
    if (!this.options.resolveHostnames) {
      callback(null);
      return;
    }
    this.network.resolve(host, (error, first, isLastKnown, ips) => {
      // A name server may give the addresses in another order each time, which is no move.
      const ip = ips.find((each) => each === this.#last.get(host)?.ip) ?? first;
      this.#recordLookup(host, {
        ip,
        hasFailed: error !== null || isLastKnown,
        hasSeveralIps: ips.length > 1,
      });
      callback(error === null ? withIp(address, ip) : null);
    });
  }

  /** Calls back if the name no longer has this IP address. A failure is not recorded, because the address still works. */
  checkName({ host, ip }: InstanceAddress, onMoved: () => void): void {
    if (isNumericAddress(host) || !this.options.resolveHostnames) return;
    this.network.resolve(host, (error, _first, _isLastKnown, ips) => {
      if (error === null && !ips.includes(ip)) onMoved();
    });
  }

  /** Whether the host name is announced to other processes. One that does not resolve is of no use to those that never knew it. */
  announcesName({ host }: InstanceAddress): boolean {
    return this.options.announceHostnames && !this.isFailing(host);
  }

  /**
   * Resolves the other names after one has failed. The links to healthy servers record no failed look-ups, but a failover must know whether
   * their names resolve too.
   */
  #checkOthers(failing: string): void {
    const others = [...this.#last].filter(([host, { hasFailed }]) => host !== failing && !hasFailed);
    for (const [host] of others.slice(-MAX_CHECKED_NAMES)) {
      this.network.resolve(host, (_error, _ip, isLastKnown) => {
        const last = this.#last.get(host);
        if (last !== undefined && isLastKnown) this.#last.set(host, { ...last, hasFailed: true });
      });
    }
  }

  #recordLookup(host: string, lookUp: LastLookUp): void {
    if (lookUp.hasFailed && !this.isFailing(host)) {
      this.#checkOthers(host);
      const meanwhile = lookUp.ip === '' ? '' : `, using its last address ${lookUp.ip}`;
      this.log.warning(`Failed to resolve hostname '${host}'${meanwhile}`);
    }
    this.#last.delete(host);
    this.#last.set(host, lookUp);
    if (this.#last.size > MAX_NAMES) this.#last.delete(this.#last.keys().next().value ?? host);
  }
}
