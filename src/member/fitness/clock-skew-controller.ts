/** Keeps the dataset clock of this member's server at the time of the majority (decisions/majority-clock.ts). */
import { MEMBER_COMMAND, type ClockCorrection } from '../../instance/administration/member-protocol.js';
import { majorityOf } from '../../failover/voting/vote-count.js';
import type { ComponentContext, ServerProcess } from '../components/server-process.js';
import { decideCorrection } from '../decisions/majority-clock.js';
import type { LocalGroupView } from '../decisions/local-group-view.js';
import { StatusConditionTimer } from '../model/status-condition-timer.js';
import { waiting, type MemberCondition } from '../model/status-conditions.js';
import type { Peers } from '../peers/peers.js';
import { CLOCK_CONFIRMATION_MS, CLOCK_DISPUTE_MS, CLOCK_DISPUTE_WAIT_MS } from '../timeouts.js';

export class ClockSkewController {
  /** The group's time minus this machine's; null while it is unknown. */
  correctionMs: number | null = null;
  /**
   * While this is set, the server does not start and no time is chosen, because the known clocks disagree, and only another member's clock
   * can show which one is wrong.
   */
  isWaiting = false;
  private readonly conditionTimer: StatusConditionTimer<'differs' | 'disputed'>;
  private local: LocalGroupView | null = null;
  /** The last run of the server process that was sent a clock correction. */
  private correctedRun = 0;

  constructor(
    private readonly context: ComponentContext,
    private readonly peers: Pick<Peers, 'clockOffsetMs'>,
  ) {
    this.conditionTimer = new StatusConditionTimer(context.schedule);
  }

  /** Polls the clocks, because they change without an event. */
  heartbeat(): void {
    if (this.local !== null && this.decide(this.local) !== this.correctionMs) this.context.onChange();
  }

  /** @param server null for a witness, which only reports its clock */
  reconcile(local: LocalGroupView, server: ServerProcess | null): void {
    this.local = local;
    const isNew = server !== null && server.run !== this.correctedRun;
    const reported = server?.view?.info.get('clock_correction_ms');
    if (isNew) this.correctionMs = null;
    else if (reported !== undefined) this.correctionMs = reported === '' ? null : Number(reported);
    const isDisputed = this.correctionMs === null && this.isDisputed(local);
    this.isWaiting =
      !this.conditionTimer.hasHeld('disputed', isDisputed, CLOCK_DISPUTE_WAIT_MS) && isDisputed;
    if (this.isWaiting) return;
    const wantedMs = this.decide(local);
    // A change waits for confirmation, because a delayed heartbeat looks like a clock offset until the next one. A new server is corrected
    // immediately, so that it never runs on a wrong clock.
    if (
      !this.conditionTimer.isDue('differs', wantedMs !== this.correctionMs, isNew ? 0 : CLOCK_CONFIRMATION_MS)
    )
      return;
    if (server === null) this.correctionMs = wantedMs;
    else if (server.isRunning) this.send(server, wantedMs);
  }

  get conditions(): MemberCondition[] {
    const text =
      'The clocks of the running members disagree, so keys do not expire until the other members have started.';
    return this.isWaiting ? [waiting(text, 'Start them, or correct the clocks.')] : [];
  }

  /**
   * Whether a group that is starting cold, and cannot serve yet, would have to guess its time. Keys that are written under a wrong guess
   * expire early.
   */
  private isDisputed(local: LocalGroupView): boolean {
    const { localServer, shard } = local;
    const servers = shard.serversOf(shard.members);
    const running = servers.filter(({ view }) => view !== null);
    if (
      local.groupView.list.witnesses.length > 0 ||
      shard.members.every((name) => name === localServer.name || this.peers.clockOffsetMs(name) !== null) ||
      running.length >= majorityOf(shard.members.length) ||
      running.some(({ fitness }) => fitness?.clockCorrectionMs !== undefined)
    )
      return false;
    // A member's clock offset arrives after its first report, and may be known before that member runs a server.
    return shard.members.some((name) => {
      const offsetMs = this.peers.clockOffsetMs(name) ?? (shard.serverOf(name) === undefined ? 0 : Infinity);
      return name !== localServer.name && Math.abs(offsetMs) > CLOCK_DISPUTE_MS;
    });
  }

  private decide(local: LocalGroupView): number | null {
    const { localServer, shard } = local;
    const others = shard.members.filter((name) => name !== localServer.name);
    if (others.length === 0) return null;
    const offsetsMs: number[] = [];
    let presentMs = this.correctionMs;
    for (const name of others) {
      const offsetMs = this.peers.clockOffsetMs(name);
      if (offsetMs === null) continue;
      offsetsMs.push(offsetMs);
      // A starting server adopts the group's time from a running one.
      const { view, fitness } = shard.serverOf(name) ?? {};
      if (view && fitness?.clockCorrectionMs !== undefined)
        presentMs ??= Math.round(offsetMs + fitness.clockCorrectionMs);
    }
    return decideCorrection(others.length + 1, offsetsMs, presentMs);
  }

  private send(server: ServerProcess, correctionMs: number | null): void {
    const formerRun = this.correctedRun;
    this.correctedRun = server.run;
    const correction: ClockCorrection = {
      correctionMs,
      computedAtMs: this.context.machine.platform.clock.nowMs(),
    };
    server.sendCommand([MEMBER_COMMAND, 'CLOCK', JSON.stringify(correction)], (problem) => {
      if (problem === null) server.refreshView();
      else this.correctedRun = formerRun;
    });
  }
}
