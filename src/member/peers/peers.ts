/** The streams from a set of members, and the latest state received on each. */
import type { Contacts } from '../model/peer-contact.js';
import type { MemberName } from '../model/member-list.js';
import type { Report } from '../model/status-report.js';
import { PEER_ROUND_MS } from '../timeouts.js';
import type { HeartbeatListener } from './machine-heartbeat.js';
import { PeerStream, type PeersOwner, type PeersPlatform } from './peer-stream.js';
import type { PeerRequest } from './protocol.js';

/** The measurements of the machine on which a server runs. */
export type PeerMachines = Pick<Peers, 'roundTripMs' | 'clockOffsetMs' | 'listen'>;

export class Peers {
  private readonly streams = new Map<MemberName, PeerStream>();
  private readonly roundChecks = new Set<() => void>();
  private round = 0;

  constructor(
    private readonly platform: PeersPlatform,
    private readonly owner: PeersOwner,
  ) {}

  get contacts(): Contacts {
    return new Map([...this.streams].map(([name, { contact }]) => [name, contact]));
  }

  /** The reports of the reachable members. */
  get reports(): Report[] {
    return [...this.streams.values()].flatMap(({ report }) => report ?? []);
  }

  /** The run id of the process that responds under this name; empty if none does. */
  runOf(name: MemberName): string {
    return this.streams.get(name)?.runId ?? '';
  }

  /** On the monotonic clock; null unless the member is reachable. */
  lastResponseAtMs(name: MemberName): number | null {
    return this.responding(name)?.lastResponseAtMs ?? null;
  }

  /** The round trip of a member's last response; null unless it is reachable. */
  roundTripMs(name: MemberName): number | null {
    return this.responding(name)?.roundTripMs ?? null;
  }

  /** A member's wall clock minus the local one, accurate to half a round trip; null if it is unknown. */
  clockOffsetMs(name: MemberName): number | null {
    const { clock } = this.platform;
    const baseMs = this.responding(name)?.clockBaseMs ?? null;
    return baseMs === null ? null : baseMs + clock.monotonicMs() - clock.nowMs();
  }

  /** Subscribes to exactly these members from now on. */
  watch(names: Iterable<MemberName>): void {
    const wanted = new Set(names);
    for (const [name, stream] of this.streams) {
      if (wanted.has(name)) continue;
      stream.close();
      this.streams.delete(name);
    }
    for (const name of wanted) {
      if (this.streams.has(name)) continue;
      const owner = { ...this.owner, onChange: () => this.onChange() };
      this.streams.set(name, new PeerStream(this.platform, name, owner, () => this.round));
    }
  }

  /** The owner calls this every `HEARTBEAT_MS`, so that all its streams share one timer. */
  heartbeat(isUrgent = false): void {
    for (const stream of this.streams.values()) stream.heartbeat(isUrgent);
  }

  /** Resends the owner's request on each stream where it has changed. */
  refresh(): void {
    for (const stream of this.streams.values()) stream.refresh();
  }

  /** Subscribes to a member's machine heartbeat, and returns the function that unsubscribes. */
  listen(name: MemberName, listener: HeartbeatListener): (() => void) | undefined {
    return this.streams.get(name)?.listen(listener);
  }

  /** Sends a request to all members. A contact with the returned round or a later one has the state from after this call. */
  beginRound(): number {
    this.round++;
    for (const stream of this.streams.values()) stream.send('request');
    return this.round;
  }

  /** Starts a round of requests, and calls back when each member has responded or failed, or after `PEER_ROUND_MS`. */
  afterRound(callback: () => void): void {
    const round = this.beginRound();
    const finish = (): void => {
      this.roundChecks.delete(check);
      timeout.cancel();
      callback();
    };
    const check = (): void => {
      if ([...this.streams.values()].every(({ contact }) => contact.round >= round)) finish();
    };
    const timeout = this.platform.timers.after(PEER_ROUND_MS, finish);
    this.roundChecks.add(check);
    check();
  }

  onIncomingRequest({ name, stamp }: NonNullable<PeerRequest['sender']>): void {
    this.streams.get(name)?.onIncomingRequest(stamp);
  }

  private responding(name: MemberName): PeerStream | undefined {
    const stream = this.streams.get(name);
    return stream?.report && stream;
  }

  private onChange(): void {
    this.owner.onChange();
    for (const check of this.roundChecks) check();
  }
}
