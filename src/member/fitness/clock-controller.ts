/** Keeps the dataset clock of this member's server at the time of the majority (decisions/group-time.ts). */
import { MEMBER_COMMAND, type ClockCorrection } from '../../instance/administration/protocol.js';
import type { PartContext, ServerProcess } from '../components/server-process.js';
import { decideCorrection } from '../decisions/group-time.js';
import type { GroupView } from '../decisions/group-view.js';
import { ConditionTimer } from '../model/condition-timer.js';
import type { Peers } from '../peers/peers.js';
import { CLOCK_CONFIRMATION_MS } from '../times.js';

export class ClockController {
  /** The group's time minus this machine's; null while it is unknown. */
  correctionMs: number | null = null;
  private readonly conditions: ConditionTimer<'differs'>;
  private groupView: GroupView | null = null;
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
    if (this.groupView !== null && this.decide(this.groupView) !== this.correctionMs) this.context.onChange();
  }

  /** @param server null for a witness, which only reports its clock */
  reconcile(groupView: GroupView, server: ServerProcess | null): void {
    this.groupView = groupView;
    const isNew = server !== null && server.run !== this.toldRun;
    const shown = server?.view?.info.get('clock_correction_ms');
    if (isNew) this.correctionMs = null;
    else if (shown !== undefined) this.correctionMs = shown === '' ? null : Number(shown);
    const wantedMs = this.decide(groupView);
    // A delayed heartbeat looks like an offset until the next one. But a new server must not run on a wrong clock meanwhile.
    if (!this.conditions.isDue('differs', wantedMs !== this.correctionMs, isNew ? 0 : CLOCK_CONFIRMATION_MS))
      return;
    if (server === null) this.correctionMs = wantedMs;
    else if (server.isRunning) this.send(server, wantedMs);
  }

  private decide(groupView: GroupView): number | null {
    const { own, shard } = groupView;
    const others = shard.members.filter((name) => name !== own.name);
    if (others.length === 0) return null;
    const offsetsMs: number[] = [];
    let presentMs = this.correctionMs;
    for (const name of others) {
      const offsetMs = this.peers.clockOffsetMs(name);
      if (offsetMs === null) continue;
      offsetsMs.push(offsetMs);
      // A server that starts continues the time of one that runs.
      const { server, fitness } = groupView.reportOf(name) ?? {};
      if (server && fitness?.clockCorrectionMs !== undefined)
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
