/**
 * The commands that have stalled this member's server for too long. The member's report carries them to all servers, which refuse them
 * until they expire.
 */
import type { QuarantinedCall } from '../../instance/administration/member-protocol.js';
import type { StalledCommand } from '../../failover/detection/stalled-command-file.js';
import { hasReached, type Deadlines } from '../model/reconcile-scheduler.js';
import type { MemberSettings } from '../model/settings.js';
import { MIN_QUARANTINE_MS } from '../timeouts.js';

/** A quarantine lasts this many times the timeout, so a client that retries forever blocks the group for at most a tenth of the time. */
const DURATION_FACTOR = 10;

export class QuarantinedCommands {
  private entries: { readonly call: QuarantinedCall; readonly untilMs: number }[] = [];

  constructor(
    private readonly deadlines: Deadlines,
    private readonly settings: Pick<MemberSettings, 'busyTimeoutMs' | 'downAfterMs'>,
  ) {}

  /** @param suspect a running command whose master may be replaced at any moment */
  calls(suspect: StalledCommand | undefined): QuarantinedCall[] {
    this.entries = this.entries.filter(({ untilMs }) => !hasReached(this.deadlines, untilMs));
    const tentative = suspect && this.callOf(suspect, true);
    return this.entries.map(({ call }) => call).concat(tentative ?? []);
  }

  add(command: StalledCommand): void {
    const call = this.callOf(command, false);
    if (
      call === null ||
      this.entries.some((entry) => entry.call.digest === call.digest && entry.call.command === call.command)
    )
      return;
    this.entries.push({ call, untilMs: this.deadlines.monotonicMs() + 1000 * call.durationSeconds });
  }

  private callOf({ command, digest, family }: StalledCommand, isTentative: boolean): QuarantinedCall | null {
    if (digest === undefined || family === undefined) return null;
    const { busyTimeoutMs, downAfterMs } = this.settings;
    const durationMs = Math.max(MIN_QUARANTINE_MS, DURATION_FACTOR * (busyTimeoutMs ?? downAfterMs));
    const setting = busyTimeoutMs === undefined ? '--down-after' : '--busy-timeout';
    return { command, digest, family, setting, durationSeconds: Math.ceil(durationMs / 1000), isTentative };
  }
}
