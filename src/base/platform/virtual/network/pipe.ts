/**
 * One direction of a connection: the messages in transit between two kernels, in order.
 *
 * Each message takes the latency of the link, but messages never overtake each other. A blocked link holds them until
 * it is healed, like TCP's retransmissions, or until the sender gives up.
 */
import type { ProcessEvent, VirtualWorld } from '../world.js';
import type { Flow } from './lossy-links.js';

export type Segment =
  | { readonly kind: 'data'; readonly bytes: Buffer }
  /** The reply to a connection request that was accepted. */
  | { readonly kind: 'established' }
  /** The sender closes its direction (FIN). */
  | { readonly kind: 'end' }
  /** The connection is broken (RST). */
  | { readonly kind: 'reset' };

export interface PipeOwner {
  receive(segment: Segment): void;
  /** The retransmission limit has passed. */
  giveUp(): void;
}

interface InTransit {
  readonly segment: Segment;
  /** The time at which the segment leaves the sender. */
  readonly departsMs: number;
}

function sizeOf(segment: Segment | undefined): number {
  return segment?.kind === 'data' ? segment.bytes.length : 0;
}

export class Pipe {
  private inTransit: InTransit[] = [];
  /** The number of segments at the front that a partition is holding. */
  private heldCount = 0;
  private heldSinceMs = 0;
  /** One event for each segment that is not held, in order. Each event delivers the first segment. */
  private arrivals: ProcessEvent[] = [];
  private readonly onArrival = (): void => this.arrive();

  constructor(
    private readonly world: VirtualWorld,
    private readonly flow: Flow,
    private readonly owner: PipeOwner,
  ) {}

  /** @param delayMs the time until the segment leaves the sender, if the sender is busy */
  send(segment: Segment, delayMs = 0): void {
    const departsMs = this.world.nowMs + delayMs;
    this.inTransit.push({ segment, departsMs });
    this.scheduleArrival(
      departsMs + this.world.network.impairments.drawRetransmissionsMs(this.flow, sizeOf(segment)),
    );
  }

  /** Sends the held segments again after a partition has ended, unless another partition still blocks them. */
  release(): void {
    if (this.isBlocked) return;
    const count = this.heldCount;
    this.heldCount = 0;
    this.world.network.heldPipes.delete(this);
    for (let index = 0; index < count; index++) this.scheduleArrival(this.world.nowMs);
  }

  /** Drops all segments in transit. */
  empty(): void {
    this.forgetLast(this.inTransit.length);
  }

  /** Drops the segments that have not left the sender, because the sender has died. */
  dropNotDeparted(): void {
    const firstUnsent = this.inTransit.findIndex(({ departsMs }) => departsMs > this.world.nowMs);
    if (firstUnsent >= 0) this.forgetLast(this.inTransit.length - firstUnsent);
  }

  private get isBlocked(): boolean {
    const { links, impairments } = this.world.network;
    const { flow } = this;
    return (
      links.isBlocked(flow.from, flow.to) || impairments.drops(flow, sizeOf(this.inTransit.at(0)?.segment))
    );
  }

  private forgetLast(count: number): void {
    this.inTransit.length -= count;
    while (this.arrivals.length > Math.max(0, this.inTransit.length - this.heldCount)) {
      this.world.cancel(this.arrivals.pop()!);
    }
    this.heldCount = Math.min(this.heldCount, this.inTransit.length);
    if (this.heldCount === 0) this.world.network.heldPipes.delete(this);
  }

  private scheduleArrival(departsMs: number): void {
    const { world } = this;
    const latencyMs = world.network.links.drawLatencyMs(this.flow.from, this.flow.to);
    const { arrivals } = this;
    const lastArrivalMs = arrivals.length === 0 ? 0 : arrivals[arrivals.length - 1]!.timeMs;
    const arrivesMs = Math.max(lastArrivalMs, departsMs + latencyMs);
    arrivals.push(world.scheduleAt(arrivesMs, null, this.onArrival));
  }

  private arrive(): void {
    this.arrivals.shift();
    if (this.heldCount > 0 || this.isBlocked) {
      this.hold();
      return;
    }
    const first = this.inTransit.shift();
    if (first !== undefined) this.owner.receive(first.segment);
  }

  private hold(): void {
    if (this.heldCount++ > 0) return;
    const { network } = this.world;
    const heldSinceMs = this.world.nowMs;
    this.heldSinceMs = heldSinceMs;
    network.heldPipes.add(this);
    this.world.scheduleAt(heldSinceMs + network.retransmissionLimitMs, null, () => {
      if (this.heldCount > 0 && this.heldSinceMs === heldSinceMs) this.owner.giveUp();
    });
  }
}
