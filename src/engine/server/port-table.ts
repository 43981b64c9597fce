/**
 * A *port* is the interface through which a lower layer calls a higher one. Its provider installs it once, as one object, so the compiler
 * checks that it is complete. A server does not start while a port is missing, unless its composer says that it has no such provider.
 */

export type Provider =
  | 'persistence'
  | 'scripting'
  | 'keyTransfer'
  | 'replication'
  | 'cluster'
  | 'sessions'
  | 'migration'
  | 'administration';

export interface PortStatus {
  readonly missing: readonly string[];
}

export class PortTable<Ports extends Partial<Record<Provider, object | null>>> implements PortStatus {
  private readonly entries: Ports;
  private readonly uninstalled: Set<string>;

  /** @param absent the behavior without each provider */
  constructor(server: { readonly portTables: PortStatus[] }, absent: Ports) {
    server.portTables.push(this);
    this.entries = { ...absent };
    this.uninstalled = new Set(Object.keys(absent));
  }

  /** Always the same object. */
  get ports(): Readonly<Ports> {
    return this.entries;
  }

  get missing(): string[] {
    return [...this.uninstalled];
  }

  install<Name extends keyof Ports & Provider>(provider: Name, port: NonNullable<Ports[Name]>): void {
    if (!this.uninstalled.delete(provider)) throw new Error(`the port of ${provider} is installed twice`);
    this.entries[provider] = port;
  }
}
