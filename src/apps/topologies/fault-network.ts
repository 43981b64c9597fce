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
import type { Connection, Listener, Platform, Timer } from '../../base/platform/platform.js';
import { CLIENTS, OPEN_LINKS, type LinkRule, type Party } from '../../base/platform/embedded/index.js';
import { LabError } from './errors.js';

export type { LinkRule, Party } from '../../base/platform/embedded/index.js';

export const RELAY_HOST = '127.0.0.1';

export class FaultNetwork {
  private rule = OPEN_LINKS;
  private readonly parties = new Map<string, Party>();
  /** By port. */
  private readonly listeners = new Map<number, Listener>();
  private isClosed = false;
  private readonly pipes = new Set<Pipe>();

  constructor(readonly platform: Pick<Platform, 'network' | 'timers' | 'clock'>) {}

  /** The address on which a member listens, and from which it connects. */
  hostOfMember(name: Party): string {
    return this.addressFor(name, '127.0.1');
  }

  /** The source address for clients on that side of a partition. */
  hostOfClients(side: Party): string {
    return this.addressFor(side, '127.0.2');
  }

  /** Lines that the configuration of each member needs. */
  directivesOf(member: Party): string[] {
    return [`bind-source-addr ${this.hostOfMember(member)}`, 'protected-mode no'];
  }

  /** Relays connections to this port of 127.0.0.1 to the member, unless that is done already. */
  async relay(member: Party, port: number): Promise<void> {
    if (this.listeners.has(port)) return;
    const target = { host: this.hostOfMember(member), port };
    const listener = await new Promise<Listener>((resolve, reject) => {
      this.platform.network.listen(
        { host: RELAY_HOST, port },
        {},
        (accepted) => this.accept(accepted, member, target),
        (error, ready) => {
          if (ready !== null) resolve(ready);
          else reject(new LabError('PORT_IN_USE', `Port ${port}: ${error?.message}`));
        },
      );
    });
    if (this.isClosed) listener.close();
    else this.listeners.set(port, listener);
  }

  /** Refuses new connections to this port until the next {@link relay}. */
  refuse(port: number): void {
    this.listeners.get(port)?.close();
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
    for (const listener of this.listeners.values()) listener.close();
    for (const pipe of [...this.pipes]) pipe.destroy();
  }

  private addressFor(party: Party, network: string): string {
    for (const [address, known] of this.parties) if (known === party) return address;
    const taken = [...this.parties.keys()].filter((address) => address.startsWith(`${network}.`)).length;
    const address = `${network}.${taken + 1}`;
    this.parties.set(address, party);
    return address;
  }

  private accept(accepted: Connection, member: Party, target: { host: string; port: number }): void {
    const initiator = this.parties.get(accepted.remoteAddress) ?? CLIENTS;
    const back = new Pipe(this, member, initiator, accepted, true);
    const inert = { onConnect() {}, onDrain() {}, onData() {}, onEnd() {}, onClose() {} };
    const server = this.platform.network.connect(
      target,
      {},
      {
        ...inert,
        onConnect: () => there.open(),
        onData: (chunk) => back.push(chunk),
        onEnd: () => back.push(null),
        onClose: () => back.push(null),
      },
    );
    const there = new Pipe(this, initiator, member, server, false, false);
    accepted.handler = {
      ...inert,
      onData: (chunk) => there.push(chunk),
      onEnd: () => there.push(null),
      onClose: () => there.push(null),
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
  ) {
    network.register(this);
  }

  /** The target is connected. */
  open(): void {
    this.isOpen = true;
    this.pump();
  }

  /** @param bytes null for the end */
  push(bytes: Buffer | null): void {
    const { platform, currentRule } = this.network;
    const dueMs = platform.clock.monotonicMs() + currentRule.delayMs(this.from, this.to);
    this.lastDueMs = Math.max(this.lastDueMs, dueMs);
    // The platform's buffer is valid during the call only.
    this.queue.push({ bytes: bytes === null ? null : Buffer.from(bytes), dueMs: this.lastDueMs });
    this.pump();
  }

  /** Delivers all data that the present rule allows. */
  pump(): void {
    const { platform, currentRule } = this.network;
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
      this.target.write(head.bytes);
    }
  }

  destroy(): void {
    this.timer?.cancel();
    this.target.end();
    this.network.forget(this);
  }
}
