/**
 * A network between the members of a topology whose links can be cut and delayed. It needs no privileges and works
 * with every program.
 *
 * Each member listens on a loopback address of its own (127.0.1.1, 127.0.1.2, ...) and connects from it, but
 * announces 127.0.0.1, where a relay listens for it. So every connection between two members passes through a
 * relay, and its source address identifies the member that opened it.
 *
 * A cut link drops no data. Bytes that are sent meanwhile, and the end of a connection, are delivered after the
 * link is healed. This works on Linux only, because other systems have a single loopback address.
 */
import { IGNORING_HANDLER } from '../../base/platform/ignoring-handler.js';
import type { HostAndPort } from '../../client/address.js';
import type {
  Address,
  Connection,
  Listener,
  Network,
  Platform,
  Timer,
} from '../../base/platform/platform.js';
import { CLIENTS, OPEN_LINKS, type LinkRule, type Party } from '../../base/platform/embedded/index.js';
import { LabError } from './errors.js';
import { tryListen } from './ports/port-availability.js';

export type { LinkRule, Party } from '../../base/platform/embedded/index.js';

export const RELAY_HOST = '127.0.0.1';
/** The address prefixes of members and of clients. */
export const MEMBER_NETWORK = '127.0.1.';
const CLIENT_NETWORK = '127.0.2.';

/** Makes a topology reachable from other machines. */
export interface Exposure {
  /** The addresses on which the relays listen besides 127.0.0.1. */
  readonly hosts: readonly string[];
  /** The numeric address that the members announce. */
  readonly announcedHost: string;
}

/** Sees the data of one client's connection, and returns the bytes to pass on. */
export interface Tap {
  fromClient(bytes: Buffer): Buffer;
  toClient(bytes: Buffer): Buffer;
  /** Called when the client has closed the connection, or is notified of its close. */
  close(): void;
  /** Whether it waits for replies to commands of its own. The server then does not learn of the client's close, which would drop them. */
  readonly awaitsReplies?: boolean;
}

/** Whether this system has the loopback addresses that identify the opener of a connection. */
export function canRelay({ processes }: Pick<Platform, 'processes'>): boolean {
  return processes.operatingSystem.startsWith('Linux');
}

/** The network of a process whose connections all come from this address. */
export function connectingFrom(network: Network, sourceAddress: string): Network {
  return {
    listen: (...args) => network.listen(...args),
    resolve: (...args) => network.resolve(...args),
    useAddressBook: (book) => network.useAddressBook?.(book),
    connect: (address, options, handler) =>
      network.connect(address, 'path' in address ? options : { sourceAddress, ...options }, handler),
  };
}

/** Gives a member of `vedette serve` its source address. Its servers use the directive `bind-source-addr` instead. */
export const SOURCE_ADDRESS_VARIABLE = 'VEDETTE_RELAYED_FROM';

/** Applies the source address from the environment, in case a topology has started this process as a member. */
export function withSourceAddress(platform: Platform): Platform {
  const address = platform.processes.environment[SOURCE_ADDRESS_VARIABLE] ?? '';
  return address === '' ? platform : { ...platform, network: connectingFrom(platform.network, address) };
}

export class FaultNetwork {
  /** The host in the addresses of all members. */
  readonly announcedHost: string;
  /** Creates the tap for a new client connection to a port, or returns null to leave the connection untapped. */
  tapFor: (port: number) => Tap | null = () => null;
  private rule = OPEN_LINKS;
  private readonly parties = new Map<string, Party>();
  /** The relay listeners, by port. */
  private readonly listeners = new Map<number, Listener[]>();
  /** The member behind each port. */
  private readonly targets = new Map<number, HostAndPort>();
  private isClosed = false;
  private readonly pipes = new Set<Pipe>();
  private readonly outerHosts: readonly string[];

  constructor(
    readonly platform: Pick<Platform, 'network' | 'timers' | 'clock'>,
    exposure: Exposure = { hosts: [], announcedHost: RELAY_HOST },
  ) {
    this.announcedHost = exposure.announcedHost;
    this.outerHosts = exposure.hosts;
  }

  /** False if the members reach each other through a NAT, which hides the opener of a connection. */
  get canApplyFaults(): boolean {
    return [RELAY_HOST, ...this.outerHosts].includes(this.announcedHost);
  }

  /** The address on which a member listens, and from which it connects. */
  hostOfMember(name: Party): string {
    return this.addressFor(name, MEMBER_NETWORK);
  }

  /** The source address for clients on that side of a partition. */
  hostOfClients(side: Party): string {
    return this.addressFor(side, CLIENT_NETWORK);
  }

  /** The address from which a member connects; null for any. */
  sourceOfMember(name: Party): string | null {
    return this.canApplyFaults ? this.hostOfMember(name) : null;
  }

  /** Relays connections to this port to the member. Does nothing if the port already has a relay. */
  async relay(member: Party, port: number): Promise<void> {
    if (this.listeners.has(port)) return;
    const target = { host: this.hostOfMember(member), port };
    this.targets.set(port, target);
    await this.listen([RELAY_HOST, ...this.outerHosts], port, member, target);
  }

  /** Returns a network that connects straight to the members instead of their relays, so that no fault affects it. */
  bypassing(network: Network): Network {
    const direct = (address: Address): Address =>
      'port' in address && address.host === this.announcedHost
        ? (this.targets.get(address.port) ?? address)
        : address;
    return {
      listen: (...args) => network.listen(...args),
      resolve: (...args) => network.resolve(...args),
      connect: (address, options, handler) => network.connect(direct(address), options, handler),
    };
  }

  /** Relays connections from other machines to a listener on 127.0.0.1 that is not a member. Returns its address for clients. */
  async expose(target: HostAndPort): Promise<HostAndPort> {
    await this.listen(this.outerHosts, target.port, CLIENTS, target);
    return { host: this.announcedHost, port: target.port };
  }

  /** Relays a port of 127.0.0.1 to a listener that is not a member, so that its connections can have a tap. */
  forward(port: number, target: HostAndPort): Promise<void> {
    return this.listen([RELAY_HOST], port, CLIENTS, target);
  }

  /** Refuses new connections to this port until the next {@link relay}. */
  refuse(port: number): void {
    for (const listener of this.listeners.get(port) ?? []) listener.close();
    this.listeners.delete(port);
  }

  /** Applies a rule to all links, also to data that is already on its way. */
  apply(rule: LinkRule): void {
    this.rule = rule;
    for (const pipe of [...this.pipes]) pipe.pump();
  }

  heal(): void {
    this.apply(OPEN_LINKS);
  }

  close(): void {
    this.isClosed = true;
    for (const port of [...this.listeners.keys()]) this.refuse(port);
    for (const pipe of [...this.pipes]) pipe.destroy();
  }

  private async listen(
    hosts: readonly string[],
    port: number,
    party: Party,
    target: HostAndPort,
  ): Promise<void> {
    const listeners: Listener[] = [];
    this.listeners.set(port, listeners);
    for (const host of hosts) {
      const { error, listener } = await tryListen(this.platform.network, { host, port }, (accepted) =>
        this.accept(accepted, party, target),
      );
      if (listener === null) throw new LabError('PORT_IN_USE', `Port ${port}: ${error?.message}`);
      const isWanted = !this.isClosed && this.listeners.get(port) === listeners;
      if (isWanted) listeners.push(listener);
      else listener.close();
    }
  }

  private addressFor(party: Party, network: string): string {
    for (const [address, known] of this.parties) if (known === party) return address;
    const usedAddresses = [...this.parties.keys()].filter((address) => address.startsWith(network)).length;
    const address = `${network}${usedAddresses + 1}`;
    this.parties.set(address, party);
    return address;
  }

  private accept(accepted: Connection, member: Party, target: HostAndPort): void {
    const initiator = this.parties.get(accepted.remoteAddress) ?? CLIENTS;
    const tap = initiator === CLIENTS ? this.tapFor(accepted.localPort) : null;
    const back = new Pipe(this, member, initiator, accepted, true, true, tap);
    const server = this.platform.network.connect(
      target,
      {},
      {
        ...IGNORING_HANDLER,
        onConnect: () => there.open(),
        onData: (chunk) => back.push(chunk),
        onEnd: () => back.push(null),
        onClose: () => {
          back.push(null);
          // Opens the pipe even if the member has refused the connection, because its queued data would otherwise wait forever.
          there.open();
        },
      },
    );
    const there = new Pipe(this, initiator, member, server, false, false);
    const onEnd = (): void => {
      tap?.close();
      if (tap?.awaitsReplies !== true) there.push(null);
    };
    accepted.handler = {
      ...IGNORING_HANDLER,
      onData: (chunk) => there.push(tap?.fromClient(chunk) ?? chunk),
      onEnd,
      onClose: onEnd,
    };
  }

  /** @internal */
  get currentRule(): LinkRule {
    return this.rule;
  }

  /** @internal */
  register(pipe: Pipe): void {
    this.pipes.add(pipe);
  }

  /** @internal */
  forget(pipe: Pipe): void {
    this.pipes.delete(pipe);
  }
}

/** One direction of a relayed connection. */
class Pipe {
  private readonly queue: { readonly bytes: Buffer | null; readonly dueMs: number }[] = [];
  private timer: Timer | null = null;
  private lastDueMs = 0;
  private hasLost = false;

  constructor(
    private readonly network: FaultNetwork,
    private readonly from: Party,
    private readonly to: Party,
    private readonly target: Connection,
    /** True for the direction from the member back to the side that opened the connection. */
    private readonly carriesReplies: boolean,
    private isOpen = true,
    /** Set only for the direction toward a client. */
    private readonly tap: Tap | null = null,
  ) {
    network.register(this);
  }

  /** No fault applies to a party's connections to itself. */
  private get rule(): LinkRule {
    return this.from === this.to ? OPEN_LINKS : this.network.currentRule;
  }

  /** Called when the target is connected. */
  open(): void {
    this.isOpen = true;
    this.pump();
  }

  /** @param bytes null for the end of the stream */
  push(bytes: Buffer | null): void {
    const dueMs = this.network.platform.clock.monotonicMs() + this.rule.delayMs(this.from, this.to);
    this.lastDueMs = Math.max(this.lastDueMs, dueMs);
    // The platform's buffer is valid during the call only.
    this.queue.push({ bytes: bytes === null ? null : Buffer.from(bytes), dueMs: this.lastDueMs });
    this.pump();
  }

  /** Delivers all data that the current rule allows. */
  pump(): void {
    const { platform } = this.network;
    const currentRule = this.rule;
    this.timer?.cancel();
    this.timer = null;
    if (currentRule.isCut(this.from, this.to)) return;
    if (this.carriesReplies && currentRule.losesReplies?.(this.from) === true) {
      if (this.queue.splice(0).length > 0) this.hasLost = true;
      return;
    }
    if (this.hasLost) {
      // The stream lost bytes, so the connection cannot continue.
      this.target.reset();
      this.network.forget(this);
      return;
    }
    for (;;) {
      const [head] = this.queue;
      if (head === undefined) return;
      if (head.bytes === null) {
        this.destroy();
        return;
      }
      if (!this.isOpen) return;
      const waitMs = head.dueMs - platform.clock.monotonicMs();
      if (waitMs > 0) {
        this.timer = platform.timers.after(waitMs, () => this.pump());
        return;
      }
      this.queue.shift();
      const bytes = this.tap?.toClient(head.bytes) ?? head.bytes;
      if (bytes.length > 0) this.target.write(bytes);
    }
  }

  destroy(): void {
    this.timer?.cancel();
    this.target.end();
    this.network.forget(this);
  }
}
