/** Partly working links, which drop some packets. They affect only packets between two hosts. */
import type { SeededRandom } from '../seeded-random.js';
import type { Party } from './fault-endpoint.js';

/** Linux's shortest retransmission timeout. It doubles with each further loss of a packet. */
const RETRANSMISSION_MS = 200;

/** Applies to the packets that match all given fields. */
export interface Impairment {
  /** Names of hosts. */
  readonly from?: string;
  readonly to?: string;
  readonly sourcePort?: number;
  readonly destinationPort?: number;
  readonly largerThanBytes?: number;
  /** Like a stateful firewall, the impairment spares established connections. */
  readonly isOnlyForHandshakes?: boolean;
  /** The probability that a matching packet is lost. If absent, all are lost, and their connection stalls until the impairment ends. */
  readonly loss?: number;
}

/** One direction of a connection. */
export interface Flow {
  readonly from: Party;
  readonly to: Party;
  readonly sourcePort: number;
  readonly destinationPort: number;
}

export class LossyLinks {
  readonly active = new Set<Impairment>();

  constructor(private readonly random: SeededRandom) {}

  drops(flow: Flow, bytes: number, isHandshake = false): boolean {
    for (const each of this.active) {
      if (each.isOnlyForHandshakes === true && !isHandshake) continue;
      if (each.loss === undefined && matches(each, flow, bytes)) return true;
    }
    return false;
  }

  drawRetransmissionsMs(flow: Flow, bytes: number): number {
    let delayMs = 0;
    for (const each of this.active) {
      if (each.loss === undefined || !matches(each, flow, bytes)) continue;
      while (this.random.chance(each.loss)) delayMs = 2 * delayMs + RETRANSMISSION_MS;
    }
    return delayMs;
  }
}

function matches(rule: Impairment, { from, to, sourcePort, destinationPort }: Flow, bytes: number): boolean {
  return (
    from.host !== to.host &&
    (rule.from ?? from.host.name) === from.host.name &&
    (rule.to ?? to.host.name) === to.host.name &&
    (rule.sourcePort ?? sourcePort) === sourcePort &&
    (rule.destinationPort ?? destinationPort) === destinationPort &&
    bytes > (rule.largerThanBytes ?? -1)
  );
}
