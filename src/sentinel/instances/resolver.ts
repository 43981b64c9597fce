/** Resolves the hosts of addresses without blocking. Names are resolved only if `resolve-hostnames` is on. */
import type { Logger } from '../../log/logger.js';
import type { Network } from '../../platform/platform.js';
import { isNumericAddress } from '../../platform/numeric-address.js';
import { addressOf, withIp, type InstanceAddress } from './address.js';
import type { SentinelOptions } from '../configuration/configuration.js';

/** Peers can send any number of names. Beyond this number the oldest one is forgotten. */
const MAX_NAMES = 10_000;

interface LastLookUp {
  /** Empty if the name has never resolved. */
  readonly ip: string;
  readonly hasFailed: boolean;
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

  /** Calls back with the resolved address, at once for an IP address; with null if the name has never resolved. */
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
    this.network.resolve(host, (error, ip, isLastKnown) => {
      this.#note(host, { ip, hasFailed: error !== null || isLastKnown });
      callback(error === null ? withIp(address, ip) : null);
    });
  }

  #note(host: string, lookUp: LastLookUp): void {
    if (lookUp.hasFailed && !this.isFailing(host)) {
      const meanwhile = lookUp.ip === '' ? '' : `, using its last address ${lookUp.ip}`;
      this.log.warning(`Failed to resolve hostname '${host}'${meanwhile}`);
    }
    this.#last.delete(host);
    this.#last.set(host, lookUp);
    if (this.#last.size > MAX_NAMES) this.#last.delete(this.#last.keys().next().value ?? host);
  }
}
