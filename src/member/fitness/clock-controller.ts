/** Keeps the dataset clock of this member's server at the time of the majority (decisions/group-time.ts). */
import { MEMBER_COMMAND, type ClockCorrection } from '../../instance/administration/protocol.js';
import { majorityOf } from '../../failover/vote-count.js';
import type { PartContext, ServerProcess } from '../components/server-process.js';
import { decideCorrection } from '../decisions/group-time.js';
import type { LocalView } from '../decisions/local-view.js';
import { ConditionTimer } from '../model/condition-timer.js';
import { waiting, type Note } from '../model/note-kinds.js';
import type { Peers } from '../peers/peers.js';
import { CLOCK_CONFIRMATION_MS, CLOCK_DISPUTE_MS, CLOCK_DISPUTE_WAIT_MS } from '../times.js';

export class ClockController {
  /** The group's time minus this machine's; null while it is unknown. */
  correctionMs: number | null = null;
  /** No server starts and no time is chosen, because only a further clock can show which one is wrong. */
  isWaiting = false;
  private readonly conditions: ConditionTimer<'differs' | 'disputed'>;
  private local: LocalView | null = null;
  /** The last run of the server that has been sent a correction. */
  private toldRun = 0;

  constructor(
    private readonly context: PartContext,
    private readonly peers: Pick<Peers, 'clockOffsetMs'>,
  ) {
    this.conditions = new ConditionTimer(context.schedule);
  }

  /** The clocks change without an event. */
  heartbeat(): void {
    if (this.local !== null && this.decide(this.local) !== this.correctionMs) this.context.onChange();
  }

  /** @param server null for a witness, which only reports its clock */
  reconcile(local: LocalView, server: ServerProcess | null): void {
    this.local = local;
    const isNew = server !== null && server.run !== this.toldRun;
    const shown = server?.view?.info.get('clock_correction_ms');
    if (isNew) this.correctionMs = null;
    else if (shown !== undefined) this.correctionMs = shown === '' ? null : Number(shown);
    const isDisputed = this.correctionMs === null && this.isDisputed(local);
    this.isWaiting = !this.conditions.hasHeld('disputed', isDisputed, CLOCK_DISPUTE_WAIT_MS) && isDisputed;
    if (this.isWaiting) return;
    const wantedMs = this.decide(local);
    // A delayed heartbeat looks like an offset until the next one. But a new server must not run on a wrong clock meanwhile.
    if (!this.conditions.isDue('differs', wantedMs !== this.correctionMs, isNew ? 0 : CLOCK_CONFIRMATION_MS))
      return;
    if (server === null) this.correctionMs = wantedMs;
    else if (server.isRunning) this.send(server, wantedMs);
  }

  get notes(): Note[] {
    const text =
      'The clocks of the running members disagree, so keys do not expire until the other members have started.';
    return this.isWaiting ? [waiting(text, 'Start them, or correct the clocks.')] : [];
  }

  /** A group starts cold, cannot serve yet, and would have to guess its time. Keys that are written under a wrong guess expire early. */
  private isDisputed(local: LocalView): boolean {
    const { own, shard } = local;
    const servers = shard.serversOf(shard.members);
    const running = servers.filter(({ view }) => view !== null);
    if (
      local.groupView.list.witnesses.length > 0 ||
      shard.members.every((name) => name === own.name || this.peers.clockOffsetMs(name) !== null) ||
      running.length >= majorityOf(shard.members.length) ||
      running.some(({ fitness }) => fitness?.clockCorrectionMs !== undefined)
    )
      return false;
    // A member's clock follows its first report, and may be known before it runs a server.
    return shard.members.some((name) => {
      const offsetMs = this.peers.clockOffsetMs(name) ?? (shard.serverOf(name) === undefined ? 0 : Infinity);
      return name !== own.name && Math.abs(offsetMs) > CLOCK_DISPUTE_MS;
    });
  }

  private decide(local: LocalView): number | null {
    const { own, shard } = local;
    const others = shard.members.filter((name) => name !== own.name);
    if (others.length === 0) return null;
    const offsetsMs: number[] = [];
    let presentMs = this.correctionMs;
    for (const name of others) {
      const offsetMs = this.peers.clockOffsetMs(name);
      if (offsetMs === null) continue;
      offsetsMs.push(offsetMs);
      // A server that starts continues the time of one that runs.
      const { view, fitness } = shard.serverOf(name) ?? {};
      if (view && fitness?.clockCorrectionMs !== undefined)
        presentMs ??= Math.round(offsetMs + fitness.clockCorrectionMs);
    }
    return decideCorrection(others.length + 1, offsetsMs, presentMs);
  }

  private send(server: ServerProcess, correctionMs: number | null): void {
    const formerRun = this.toldRun;
    this.toldRun = server.run;
    const correction: ClockCorrection = {
      correctionMs,
      computedAtMs: this.context.machine.platform.clock.nowMs(),
    };
    server.order([MEMBER_COMMAND, 'CLOCK', JSON.stringify(correction)], (problem) => {
      if (problem === null) server.renewView();
      else this.toldRun = formerRun;
    });
  }
}
