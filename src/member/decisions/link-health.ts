/**
 * Evaluates each member's network from the link measurements of all voters in its group or shard. Pure.
 *
 * A bad link has two ends. A member is blamed only if its links to a majority are bad, so one broken member cannot accuse a healthy one.
 */
import { majorityOf } from '../../failover/voting/vote-count.js';
import type { MemberName } from '../model/member-list.js';
import type { MemberCondition } from '../model/status-conditions.js';
import type { LinkReport, ServerReport } from '../model/status-report.js';
import { HARMFUL_DELAYS_MS, LINK_LATE_MS } from '../timeouts.js';

/** A link is considered faulty from this many stalled probes on. Fewer may come from a single incident. */
export const CONCLUSIVE_STALLS = 5;
/** Links differ significantly if their delays differ by this factor. It is higher than for other delays, because loss is random. */
const SIGNIFICANT_LINK_FACTOR = 8;

const ADVICE = 'Check the interfaces, the firewalls and the MTU on that path.';

export class LinkHealth {
  constructor(
    private readonly voters: readonly MemberName[],
    private readonly serverOf: (name: MemberName) => Pick<ServerReport, 'fitness' | 'view'> | undefined,
  ) {}

  /** The delay that a majority measures on its way to this server; 0 if it is harmless. */
  inboundDelayMs(name: MemberName): number {
    return this.atMajority(name, (other) => harmfulDelayMs(this.link(other, name)));
  }

  /** As {@link inboundDelayMs}, in either direction, and without the links to servers that do not run. */
  delayMs(name: MemberName): number {
    return this.atMajority(name, (other) => Math.max(this.faultMs(other, name), this.faultMs(name, other)));
  }

  isUnreachable(name: MemberName): boolean {
    return this.atMajority(name, (other) => Number(this.link(other, name)?.state === 'down')) > 0;
  }

  /** Whether there is enough evidence of bad links to rule out a voluntary switchover to this member. */
  isSuspect(name: MemberName): boolean {
    return this.atMajority(name, (other) => Number(isDoubtful(this.link(other, name)))) > 0;
  }

  /** Whether the candidate forms a majority without the master, over links that are far better than the master's. */
  isClearlyBetter(candidate: MemberName, master: MemberName): boolean {
    const limitMs = this.inboundDelayMs(master) / SIGNIFICANT_LINK_FACTOR;
    const isHealthy = (from: MemberName, to: MemberName): boolean => {
      const { state = 'up', delayMs = 0 } = this.link(from, to) ?? {};
      return this.serverOf(from)?.fitness !== undefined && state === 'up' && delayMs <= limitMs;
    };
    const quorum = this.voters.filter(
      (each) => each !== master && isHealthy(each, candidate) && isHealthy(candidate, each),
    );
    return quorum.length >= majorityOf(this.voters.length);
  }

  /** The condition contains no measurement, so that all members report a bad machine with the same text. */
  conditionFor(from: MemberName, to: MemberName): MemberCondition | null {
    if (this.faultMs(from, to) === 0) return null;
    const culprit = [to, from]
      .sort((a, b) => this.delayMs(b) - this.delayMs(a))
      .find((name) => this.delayMs(name) > 0);
    const symptom =
      this.link(from, to)?.state === 'down'
        ? 'Probes of 1500 bytes get no answer from a running server'
        : 'Probes often get late replies although both ends are running, as with packet loss or a flapping link';
    const text =
      culprit === undefined
        ? `The network between ${[from, to].sort().join(' and ')} is unreliable.`
        : `${culprit} has an unreliable network.`;
    return { kind: 'fault', text, detail: `${symptom}. ${ADVICE}` };
  }

  private link(from: MemberName, to: MemberName): LinkReport | undefined {
    return this.serverOf(from)?.fitness?.links.find(({ name }) => name === to);
  }

  private faultMs(from: MemberName, to: MemberName): number {
    const link = this.link(from, to);
    return link?.state === 'down' && !this.serverOf(to)?.view ? 0 : harmfulDelayMs(link);
  }

  /** The greatest value that a majority of the voters reaches without this member. */
  private atMajority(name: MemberName, valueAt: (other: MemberName) => number): number {
    const values = this.voters.filter((other) => other !== name).map(valueAt);
    return values.sort((a, b) => b - a).at(majorityOf(this.voters.length) - 1) ?? 0;
  }
}

/** One stalled probe is tolerated, because a healthy link stalls occasionally when jitter and a slow fsync add up. */
export function isDoubtful(link: LinkReport | undefined): boolean {
  return link !== undefined && (link.state !== 'up' || link.stalls > 1);
}

function harmfulDelayMs(link: LinkReport | undefined): number {
  if (link === undefined) return 0;
  if (link.state === 'down') return LINK_LATE_MS;
  return link.stalls >= CONCLUSIVE_STALLS && link.delayMs >= HARMFUL_DELAYS_MS.link ? link.delayMs : 0;
}
