/** Descriptions of the steps of the last failovers that a sentinel or a cluster node has seen. Pure, and kept only in memory. */
import type { FailoverEvent } from './events.js';
import { addressOf } from './node-ids.js';
import { describeRefusal, type Ranking } from './replica-ranking.js';
import { describeStep, type StepKind, type ReasonFormatter } from './steps.js';

export interface HistoryStep {
  readonly timeMs: number;
  /** The master's name at a sentinel, its id in a cluster. */
  readonly name: string;
  /** The address of the master that is replaced. */
  readonly master: string;
  readonly event: StepKind;
  /** The address of the replica that the step is about; empty without one. */
  readonly replica: string;
  readonly text: string;
  /** For a suspicion: how long the master had not responded. */
  readonly silentMs?: number;
  /** Set only for the steps of an election, and for the switch to its winner. */
  readonly epoch?: string;
}

/** Enough for about 15 failovers of one master. */
const STEPS_PER_MASTER = 256;
const MAX_MASTERS = 1024;

export class FailoverHistory {
  readonly #steps = new Map<string, HistoryStep[]>();

  constructor(private readonly formatter: ReasonFormatter) {}

  get steps(): HistoryStep[] {
    return [...this.#steps.values()].flat();
  }

  clear(): void {
    this.#steps.clear();
  }

  record(event: FailoverEvent): void {
    const text = describeStep(event.kind, event, this.formatter);
    if (text === null || !('master' in event) || event.master.role !== 'master') return;
    const { name } = event.master;
    const steps = this.#steps.get(name) ?? [];
    const last = steps.at(-1);
    // Brief suspicions and repeated refusals must not push failovers out of the history.
    if (event.kind === 'cleared' && last?.event === 'suspected') return void steps.pop();
    if (last?.text === text || (event.kind === 'cleared' && last === undefined)) return;
    const peer =
      event.kind === 'switched'
        ? event.to
        : 'peer' in event && event.peer?.role === 'replica'
          ? event.peer
          : null;
    const [master, replica] = [addressOf(event.master), peer === null ? '' : addressOf(peer)];
    const silence = 'silentMs' in event ? { silentMs: event.silentMs } : {};
    const epoch = epochOf(event);
    steps.push({
      timeMs: Math.round(event.timeMs),
      name,
      master,
      event: event.kind,
      replica,
      text,
      ...silence,
      ...(epoch === null ? {} : { epoch: String(epoch) }),
    });
    if (steps.length > STEPS_PER_MASTER) steps.shift();
    this.#steps.set(name, steps);
    if (this.#steps.size > MAX_MASTERS) this.#steps.delete(this.#steps.keys().next().value!);
  }
}

function epochOf(event: FailoverEvent): FailoverEvent['epoch'] | null {
  if (event.kind === 'attempt-started') return event.epoch;
  if (event.kind === 'elected') return event.electedEpoch;
  if (event.kind === 'switched') return event.configEpoch;
  return 'votedEpoch' in event ? event.votedEpoch : null;
}

export function describeChoice({ ranked, refused }: Ranking): string {
  const eligible = ranked.map(({ name, priority, offset, isInPreferredZone }, index) => {
    const facts = `priority ${priority}, offset ${offset}${isInPreferredZone ? ', preferred zone' : ''}`;
    return index === 0 ? facts : `before ${name} (${facts})`;
  });
  const others = refused.map(({ replica, refusal }) => `not ${replica.name} (${describeRefusal(refusal)})`);
  return [...eligible, ...others].join('; ');
}
