/** Applies decisions/fitness.ts: gives the server its handicap for elections, names its weaknesses, and replaces a weak master. */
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
import { addressOf, isMemberName, type MemberName } from '../model/member-list.js';
import type { Note } from '../model/note-kinds.js';
import { WEAKNESSES, type Fitness, type Report, type Weakness } from '../model/report.js';
import type { ServerProcess } from '../components/server-process.js';
import type { Peers } from '../peers/peers.js';
import { connectAs, type PortContext } from '../sentinel-port/context.js';
import {
  COMMAND_TIMEOUT_MS,
  LOAD_CYCLE_MS,
  PREDECESSOR_STOP_MS,
  WEAK_MASTER_MS,
  WEAKNESS_NOTE_DELAY_MS,
} from '../times.js';
import { ClockController } from './clock-controller.js';
import { DelayMeter } from './delay-meter.js';
import { LinkMeter } from './link-meter.js';
import { TakeoverController } from './takeover-controller.js';

/** A member's next attempt waits so many times longer than its first. A hand-over can fail, and an election can undo it. */
const REPETITION_FACTOR = 30;

export class FitnessController {
  readonly clock: ClockController;
  private readonly meter: DelayMeter;
  readonly links: LinkMeter;
  private readonly takeover: TakeoverController;
  private linkDelayMs = 0;
  private readonly conditions: ConditionTimer<
    Weakness | MemberName | 'leading' | 'outclassed' | 'sound master'
  >;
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
    peers: Pick<Peers, 'roundTripMs' | 'clockOffsetMs'>,
  ) {
    const { platform } = context.machine;
    this.conditions = new ConditionTimer(context.schedule);
    this.clock = new ClockController(context, peers);
    this.links = new LinkMeter(context);
    this.takeover = new TakeoverController(context.schedule, this.links);
    this.meter = new DelayMeter(platform, {
      mates: () => this.mates,
      roundTripMs: (name) => peers.roundTripMs(name),
      fsyncMs: () => this.numberInView('usual_fsync_ms'),
      serverCores: () => context.usedCores(),
    });
  }

  get report(): Fitness {
    const { correctionMs } = this.clock;
    return {
      delaysMs: { link: this.linkDelayMs, clock: Math.abs(correctionMs ?? 0), ...this.meter.delaysMs },
      links: this.links.report,
      clockCorrectionMs: correctionMs ?? undefined,
      yieldedFor: this.yieldedFor,
      ...this.settings,
    };
  }

  /** @param isQuiet the group is healthy, and this member's proxy has no clients */
  heartbeat(isQuiet: boolean): void {
    this.clock.heartbeat();
    if (!isQuiet || this.server?.view?.isIdle === false) this.links.hurry();
  }

  /** The member takes no part in the group until the next reconciliation. */
  suspend(): void {
    this.links.close();
  }

  close(): void {
    this.meter.close();
    this.links.close();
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
    const { links, shard } = groupView;
    const followed = recordedMaster(server) ?? shard.leader?.name ?? null;
    this.links.reconcile(groupView, matesOf(groupView), followed);
    this.linkDelayMs = Math.round(links.delayMs(groupView.own.name));
    const own = { name: groupView.own.name, ...this.report };
    const reports = this.mates.flatMap((name) => groupView.reportOf(name) ?? []);
    const mates = reports.flatMap(({ name, fitness }) => (fitness === undefined ? [] : { name, ...fitness }));
    this.tellHandicap(handicapOf(own));
    if (server !== null) this.takeover.reconcile(groupView, server, followed, [own, ...mates]);

    const weaknesses = weaknessesOf(own, mates);
    const isMaster = groupView.own.server?.isLeading === true;
    const accepted = this.acceptedWeaknesses(groupView, weaknesses);
    const fitsLayout = (name: MemberName): boolean => isSpreadEvenlyWith(groupView, name);
    const handOver = isMaster ? decideHandOver(own, mates, accepted, fitsLayout) : null;
    if (conditions.hasHeld('outclassed', handOver !== null, WEAK_MASTER_MS) && handOver !== null)
      this.handOver(groupView, own, handOver);

    const master = [own, ...mates].find(({ name }) => name === shard.master?.name);
    const hasWeakMaster = master !== undefined && weaknessesOf(master, [own, ...mates]).length > 0;
    if (conditions.hasHeld('sound master', !hasWeakMaster, LOAD_CYCLE_MS)) this.yieldedFor = undefined;

    const linkNotes = matesOf(groupView).flatMap((name) => {
      const note = links.noteOn(own.name, name);
      return conditions.hasHeld(name, note !== null, WEAKNESS_NOTE_DELAY_MS) && note !== null ? note : [];
    });
    return WEAKNESSES.filter((each) => each !== 'link')
      .filter((each) => conditions.hasHeld(each, weaknesses.includes(each), WEAKNESS_NOTE_DELAY_MS))
      .filter((each) => isWorthNote(each, own, mates, isMaster))
      .map((each) => weaknessNote(own, each))
      .concat(linkNotes);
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
    const isEstablished = this.conditions.hasHeld('leading', server.master === null, PREDECESSOR_STOP_MS);
    if (server.master !== null) {
      const { master } = groupView.shard;
      if (master !== null) this.asReplica = { master, weaknesses };
    } else if (!isEstablished && this.asReplica !== null) {
      const former = groupView.reportOf(this.asReplica.master.name);
      if (former?.phase !== 'running' || former.runId !== this.asReplica.master.runId) this.asReplica = null;
    }
    if (this.takeover.attemptedTerm === this.asReplica?.master.server?.term) return [];
    return this.numberInView('leads_by_order') === 1 ? (this.asReplica?.weaknesses ?? []) : [];
  }

  private handOver(groupView: GroupView, own: Copy, { successor, weakness }: HandOver): void {
    const { context } = this;
    const nowMs = context.machine.platform.clock.monotonicMs();
    if (nowMs < this.nextAttemptAtMs || !isSteady(groupView)) return;
    this.nextAttemptAtMs = nowMs + REPETITION_FACTOR * WEAK_MASTER_MS;
    this.yieldedFor = weakness;
    context.log.notice(`${weaknessNote(own, weakness).text} Switching over to ${successor}.`);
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
        if (problem !== null) context.log.warning(`Cannot switch over to ${successor}: ${reasonOf(problem)}`);
      },
      COMMAND_TIMEOUT_MS,
    );
  }
}

/** The group view has no leader while that is out of reach, and the server's record still names it. */
function recordedMaster(server: ServerProcess | null): MemberName | undefined {
  const record = server?.view?.record;
  const name = record?.members.find(({ id }) => id === record.master)?.name;
  return isMemberName(name) ? name : undefined;
}
