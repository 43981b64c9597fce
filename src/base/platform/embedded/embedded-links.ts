/** The links between embedded processes, and to programs outside, with the rule that applies faults to them. */
import type { Address, Connection, Platform } from '../platform.js';
import { OPEN_LINKS, type LinkRule, type Party } from './link-fault-rule.js';

export interface ConnectionOwner {
  readonly name: Party;
  readonly isAlive: boolean;
  /** Whether the process is stopped or busy, so that its code does not run. */
  readonly isSuspended: boolean;
  /** Runs code of the process at the end of this turn, or when the process continues. */
  post(run: () => void): void;
}

/** A connection to which the rule applies. */
export interface LinkedConnection extends Connection {
  readonly owner: ConnectionOwner;
  continueIfPossible(): void;
  discard(): void;
  reset(): void;
}

export class EmbeddedLinks {
  rule: LinkRule = OPEN_LINKS;
  private readonly connections = new Set<LinkedConnection>();
  /** The process that listens on a port, or did last: an address still belongs to its process while that is down. */
  private readonly listeners = new Map<number, Party>();
  /** Open connections that were opened within this process, by both ports: the system gives one local port to connections with different targets. */
  private readonly openedInside = new Map<string, Connection>();

  constructor(readonly machine: Pick<Platform, 'clock' | 'timers'>) {}

  get isFaulty(): boolean {
    return this.rule !== OPEN_LINKS;
  }

  /** Applies a rule from now on, also to data that is already in transit. */
  apply(rule: LinkRule): void {
    this.rule = rule;
    for (const connection of [...this.connections]) connection.continueIfPossible();
  }

  heal(): void {
    this.apply(OPEN_LINKS);
  }

  close(): void {
    this.rule = OPEN_LINKS;
    for (const connection of [...this.connections]) connection.discard();
  }

  // The following methods are for connections and networks.

  listens(party: Party, port: number): void {
    this.listeners.set(port, party);
  }

  partyAt(address: Address): Party | null {
    return 'port' in address ? (this.listeners.get(address.port) ?? null) : null;
  }

  connectionsOf(owner: ConnectionOwner): LinkedConnection[] {
    return [...this.connections].filter((connection) => connection.owner === owner);
  }

  add(connection: LinkedConnection): void {
    this.connections.add(connection);
  }

  remove(connection: LinkedConnection): void {
    this.connections.delete(connection);
    this.closed(connection);
  }

  opened(connection: Connection): void {
    this.openedInside.set(`${connection.localPort} ${connection.remotePort}`, connection);
    if (!this.isFaulty) return;
    // The other end may have been accepted first. It then mistook this connection for an outside program's, and stopped reading.
    const { localPort, remotePort } = connection;
    for (const other of [...this.connections])
      if (other.localPort === remotePort && other.remotePort === localPort) other.continueIfPossible();
  }

  closed(connection: Connection): void {
    for (const [ports, known] of this.openedInside) if (known === connection) this.openedInside.delete(ports);
  }

  wasOpenedInside(accepted: Connection): boolean {
    return this.openedInside.has(`${accepted.remotePort} ${accepted.localPort}`);
  }
}
