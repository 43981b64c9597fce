/** Applies decisions/fitness.ts: gives the server its handicap for elections, names its weaknesses, and makes a weak master hand over. */
import { reasonOf } from '../../client/errors.js';
import { ReplyError } from '../../client/reply.js';
import {
  decideHandOver,
  handicapOf,
  isWorthNote,
  matesOf,
  weaknessesOf,
  weaknessNote,
  type Copy,
  type HandOver,
} from '../decisions/fitness.js';
import type { GroupView } from '../decisions/group-view.js';
import { isSpreadEvenlyWith, isSteady } from '../decisions/shard.js';
import { ConditionTimer } from '../model/condition-timer.js';
import { addressOf, type MemberName } from '../model/member-list.js';
import type { Note } from '../model/note-kinds.js';
import { WEAKNESSES, type Fitness, type Report, type Weakness } from '../model/report.js';
import type { ServerProcess } from '../components/server-process.js';
import type { Peers } from '../peers/peers.js';
import { connectAs, type PortContext } from '../sentinel-port/context.js';
import { COMMAND_TIMEOUT_MS, LOAD_CYCLE_MS, NEWS_MS, RESTART_MS, WEAK_MASTER_MS } from '../times.js';
import { DelayMeter } from './delay-meter.js';

/** A member's next attempt waits so many times longer than its first. A hand-over can fail, and an election can undo it. */
const REPETITION_FACTOR = 30;

export class FitnessController {
  private readonly meter: DelayMeter;
  private readonly conditions: ConditionTimer<Weakness | 'leading' | 'outclassed' | 'sound master'>;
  private server: ServerProcess | null = null;
  private mates: readonly MemberName[] = [];
  private settings: Pick<Fitness, 'priority' | 'isInPreferredZone'> = {
    priority: 0,
    isInPreferredZone: false,
  };
  private hasToldHandicap = false;
  private yieldedFor: Weakness | undefined;
  private nextAttemptAtMs = -Infinity;
  /** The last reconciliation of this server as a replica; null if its master has gone away since. */
  private asReplica: { readonly master: Report; readonly weaknesses: readonly Weakness[] } | null = null;

  constructor(
    private readonly context: PortContext,
    peers: Pick<Peers, 'roundTripMs'>,
  ) {
    const { platform } = context.machine;
    this.conditions = new ConditionTimer(context.schedule);
    this.meter = new DelayMeter(platform, {
      mates: () => this.mates,
      roundTripMs: (name) => peers.roundTripMs(name),
      fsyncMs: () => this.numberInView('usual_fsync_ms'),
      serverCores: () => this.server?.usedCores ?? 0,
    });
  }

  get report(): Fitness {
    return { delaysMs: this.meter.delaysMs, yieldedFor: this.yieldedFor, ...this.settings };
  }

  close(): void {
    this.meter.close();
  }

  /** @param server null for a witness */
  reconcile(groupView: GroupView, server: ServerProcess | null): Note[] {
    const { conditions } = this;
    this.meter.start();
    this.server = server;
    this.mates = server === null ? [] : matesOf(groupView);
    this.settings = {
      priority: this.numberInView('never_fails_over') === 1 ? 0 : this.numberInView('durable_priority'),
      isInPreferredZone: this.numberInView('in_preferred_zone') === 1,
    };
    const own = { name: groupView.own.name, ...this.report };
    const reports = this.mates.flatMap((name) => groupView.reportOf(name) ?? []);
    const mates = reports.flatMap(({ name, fitness }) => (fitness === undefined ? [] : { name, ...fitness }));
    // A server of 0.3.0 ranks without handicaps. With two orders each candidate could wait for the other one.
    const doAllMeasure = mates.length === reports.length;
    this.tellHandicap(doAllMeasure ? handicapOf(own) : 0);

    const weaknesses = weaknessesOf(own, mates);
    const isMaster = groupView.own.server?.isLeading === true;
    const accepted = this.acceptedWeaknesses(groupView, weaknesses);
    const fitsLayout = (name: MemberName): boolean => isSpreadEvenlyWith(groupView, name);
    const handOver = isMaster && doAllMeasure ? decideHandOver(own, mates, accepted, fitsLayout) : null;
    if (conditions.hasHeld('outclassed', handOver !== null, WEAK_MASTER_MS) && handOver !== null)
      this.handOver(groupView, own, handOver);

    const master = isMaster ? own : mates.find(({ name }) => groupView.reportOf(name)?.server?.isLeading);
    const hasWeakMaster = master !== undefined && weaknessesOf(master, [own, ...mates]).length > 0;
    if (conditions.hasHeld('sound master', !hasWeakMaster, LOAD_CYCLE_MS)) this.yieldedFor = undefined;

    return WEAKNESSES.filter((each) => conditions.hasHeld(each, weaknesses.includes(each), NEWS_MS))
      .filter((each) => isWorthNote(each, own, mates, isMaster))
      .map((each) => weaknessNote(own, each));
  }

  private numberInView(name: string): number {
    return Number(this.server?.view?.info.get(name) ?? 0);
  }

  private tellHandicap(handicap: number): void {
    this.hasToldHandicap ||= handicap > 0;
    if (this.hasToldHandicap)
      this.server?.ensure('handicap', ['CONFIG', 'SET', 'durable-handicap', String(handicap)]);
  }

  /** The weaknesses with which an operator has made this server the master. A master that stops gives the same order, but has no choice. */
  private acceptedWeaknesses(groupView: GroupView, weaknesses: readonly Weakness[]): readonly Weakness[] {
    const { server } = groupView.own;
    if (server === null) return [];
    const isEstablished = this.conditions.hasHeld('leading', server.master === null, RESTART_MS);
    if (server.master !== null) {
      const master = this.mates
        .map((name) => groupView.reportOf(name))
        .find((each) => each?.server?.isLeading);
      if (master !== undefined) this.asReplica = { master, weaknesses };
    } else if (!isEstablished && this.asReplica !== null) {
      const former = groupView.reportOf(this.asReplica.master.name);
      if (former?.phase !== 'running' || former.runId !== this.asReplica.master.runId) this.asReplica = null;
    }
    return this.numberInView('leads_by_order') === 1 ? (this.asReplica?.weaknesses ?? []) : [];
  }

  private handOver(groupView: GroupView, own: Copy, { successor, weakness }: HandOver): void {
    const { context } = this;
    const nowMs = context.machine.platform.clock.monotonicMs();
    if (nowMs < this.nextAttemptAtMs || !isSteady(groupView)) return;
    this.nextAttemptAtMs = nowMs + REPETITION_FACTOR * WEAK_MASTER_MS;
    this.yieldedFor = weakness;
    context.log.notice(`${weaknessNote(own, weakness).text} It hands over to ${successor}.`);
    const { host, port } = addressOf(successor, 'server');
    const [receiver, order] = groupView.list.isCluster
      ? [addressOf(successor, 'clients'), ['CLUSTER', 'FAILOVER']]
      : [
          addressOf(own.name, 'server'),
          ['FAILOVER', 'TO', host, `${port}`, 'TIMEOUT', `${COMMAND_TIMEOUT_MS}`],
        ];
    const connection = connectAs(context, 'member', receiver);
    connection.ask(
      order,
      (error, reply) => {
        connection.close();
        const problem = error ?? (reply instanceof ReplyError ? reply : null);
        if (problem !== null) context.log.warning(`Cannot hand over to ${successor}: ${reasonOf(problem)}`);
      },
      COMMAND_TIMEOUT_MS,
    );
  }
}
