/** Proxies and address translation: connections of several hosts arrive from one address. */
import type { EndAddress } from './connection-end.js';
import { isNamed, type Party } from './fault-endpoint.js';

export interface AddressSharing {
  /** The rule applies to connections between these processes or hosts. */
  readonly names: readonly string[];
  /** It applies only to connections to this port. */
  readonly port: number;
  /** The address of the peer, as the accepting process sees it. */
  readonly peerAddress: string;
  /** The accepting process's own address, as that process sees it. Default: the address that the peer has connected to. */
  readonly ownAddress?: string;
}

export interface EndAddresses {
  readonly own: EndAddress;
  readonly peer: EndAddress;
}

export class AddressTranslation {
  private readonly rules = new Map<AddressSharing, ReadonlySet<string>>();

  /** Applies to connections that are accepted from now on. Returns a function that removes the rule. */
  add(rule: AddressSharing): () => void {
    this.rules.set(rule, new Set(rule.names));
    return () => this.rules.delete(rule);
  }

  /** The addresses of a connection as the accepting process sees them. */
  translate(from: Party, to: Party, actual: EndAddresses): EndAddresses {
    const { own, peer } = actual;
    for (const [{ port, peerAddress, ownAddress = own.address }, names] of this.rules) {
      if (own.port !== port || !isNamed(from, names) || !isNamed(to, names)) continue;
      return { own: { ...own, address: ownAddress }, peer: { ...peer, address: peerAddress } };
    }
    return actual;
  }
}
