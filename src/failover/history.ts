/** The steps of the last failovers that a sentinel or a cluster node has seen, in words. Pure; a restart forgets them. */
import type { AbortReason, FailoverEvent, HoldReason } from './events.js';
import type { PeerReference } from './identity.js';
import { describeRefusal, type Ranking } from './replica-ranking.js';

export interface HistoryStep {
  readonly timeMs: number;
  /** The master's name at a sentinel, its id in a cluster. */
  readonly name: string;
  /** The address of the master that is replaced. */
  readonly master: string;
  readonly event: string;
  /** The address of the replica that the step is about; empty without one. */
  readonly replica: string;
  readonly text: string;
}

/** Sentinel and Cluster have their own words for these reasons. */
export interface Wording {
  hold(reason: HoldReason): string;
  abort(reason: AbortReason): string;
}

/** About 15 failovers of one master. */
const STEPS_PER_MASTER = 256;
const MOST_MASTERS = 1024;

export class FailoverHistory {
  readonly #steps = new Map<string, HistoryStep[]>();

  constructor(private readonly wording: Wording) {}

  get steps(): HistoryStep[] {
    return [...this.#steps.values()].flat();
  }

  record(event: FailoverEvent): void {
    const text = this.#describe(event);
    if (text === null || !('master' in event) || event.master.role !== 'master') return;
    const { name } = event.master;
    const steps = this.#steps.get(name) ?? [];
    const last = steps.at(-1);
    // Short suspicions and repeated refusals must not push failovers out.
    if (event.kind === 'cleared' && last?.event === 'suspected') return void steps.pop();
    if (last?.text === text || (event.kind === 'cleared' && last === undefined)) return;
    const peer =
      event.kind === 'switched'
        ? event.to
        : 'peer' in event && event.peer?.role === 'replica'
          ? event.peer
          : null;
    const [master, replica] = [addressOf(event.master), peer === null ? '' : addressOf(peer)];
    steps.push({ timeMs: Math.round(event.timeMs), name, master, event: event.kind, replica, text });
    if (steps.length > STEPS_PER_MASTER) steps.shift();
    this.#steps.set(name, steps);
    if (this.#steps.size > MOST_MASTERS) this.#steps.delete(this.#steps.keys().next().value!);
  }

  #describe(event: FailoverEvent): string | null {
    switch (event.kind) {
      case 'suspected':
        return event.peer.role === 'master' ? 'the master does not answer' : null;
      case 'cleared':
        return event.peer.role === 'master' ? 'the master answers again' : null;
      case 'found-dead':
        return 'the process of the master has ended';
      case 'master-refused':
        return 'the master has come back empty';
      case 'confirmed':
        return `${event.agreeing} agree that it is down, ${event.quorum} are needed`;
      case 'held-back':
        return `does not fail over: ${this.wording.hold(event.reason)}`;
      case 'attempt-started':
        return `begins an attempt in epoch ${event.epoch}${event.reasons === undefined ? '' : `: ${event.reasons}`}`;
      case 'vote-cast':
        return `votes for ${event.candidate} in epoch ${event.votedEpoch}`;
      case 'vote-received':
        return event.candidate === event.node ? `has the vote of ${event.voter}` : null;
      case 'elected':
        return event.forced ? 'acts on the order of an operator' : `wins epoch ${event.electedEpoch}`;
      case 'replica-chosen':
        return `chooses ${addressOf(event.peer)}: ${event.reasons ?? 'it leads the durable group'}`;
      case 'choice-refused':
        return `${addressOf(event.peer)} refuses: ${event.text}`;
      case 'promoted':
        return `${addressOf(event.peer)} is a master`;
      case 'switched':
        return `sends clients to ${addressOf(event.to)}`;
      case 'ended':
        return event.timedOut ? 'ends before all replicas follow' : 'the failover is complete';
      case 'aborted':
        return `gives up: ${this.wording.abort(event.reason)}`;
      default:
        return null;
    }
  }
}

/** The facts by which a replica was chosen, and the reasons against the refused ones. */
export function describeChoice({ ranked, refused }: Ranking): string {
  const eligible = ranked.map(({ name, priority, offset, isInPreferredZone }, index) => {
    const facts = `priority ${priority}, offset ${offset}${isInPreferredZone ? ', preferred zone' : ''}`;
    return index === 0 ? facts : `before ${name} (${facts})`;
  });
  const others = refused.map(({ replica, refusal }) => `not ${replica.name} (${describeRefusal(refusal)})`);
  return [...eligible, ...others].join('; ');
}

function addressOf({ host, port }: Pick<PeerReference, 'host' | 'port'>): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
}
