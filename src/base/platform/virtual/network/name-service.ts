/** The name servers of the virtual network, with their faults. */
import type { AddressesCallback } from '../../dns-cache.js';
import { systemError } from '../system-error.js';
import type { VirtualProcess } from '../virtual-process.js';

export interface LookUpFault {
  /** The names that the fault affects; null for all. */
  readonly names: readonly string[] | null;
  /** How long a lookup takes. */
  readonly delayMs: number;
  /** Whether the lookup then fails. */
  readonly fails: boolean;
}

const LATENCY_MS = 1;

export class NameService {
  private readonly addresses = new Map<string, string>([['localhost', '127.0.0.1']]);
  private readonly faults = new Set<LookUpFault>();

  /** Makes a name resolve to an address, or removes the name if the address is null. */
  set(name: string, address: string | null): void {
    if (address === null) this.addresses.delete(name);
    else this.addresses.set(name, address);
  }

  addressOf(name: string): string | null {
    return this.addresses.get(name) ?? null;
  }

  /** @returns a function that ends the fault; lookups that have begun are still affected */
  addFault(fault: LookUpFault): () => void {
    this.faults.add(fault);
    return () => this.faults.delete(fault);
  }

  lookUp(requester: VirtualProcess, name: string, callback: AddressesCallback): void {
    const fault = [...this.faults].find(({ names }) => names === null || names.includes(name));
    requester.post(() => {
      const address = this.addressOf(name);
      if (fault?.fails === true) callback(systemError('EAI_AGAIN', 'getaddrinfo', name), []);
      else if (address === null) callback(systemError('ENOTFOUND', 'getaddrinfo', name), []);
      else callback(null, [address]);
    }, fault?.delayMs ?? LATENCY_MS);
  }
}
