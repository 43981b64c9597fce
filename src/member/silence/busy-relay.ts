/** Tells this member's server which other servers are busy and which calls are quarantined, and interrupts its overdue script. */
import {
  MEMBER_COMMAND,
  type BusyNotice,
  type CommandLimits,
} from '../../instance/administration/protocol.js';
import type { MemberName } from '../model/member-list.js';
import type { Report } from '../model/report.js';
import type { MemberSettings } from '../model/settings.js';
import type { ServerProcess } from '../components/server-process.js';
import { RECONCILE_RETRY_MS } from '../times.js';

/** A heartbeat is up to one reconciliation old. No more than this share of a short timeout is deducted for that. */
const GREATEST_AGE_SHARE = 0.1;

export class BusyRelay {
  private heartbeats = new Map<MemberName, number | undefined>();
  /** One notice at a time, so that outdated ones do not pile up at a server that is busy itself. */
  private isSending = false;
  private hasSentLimits = false;
  private hasInterrupted = false;

  constructor(private readonly settings: MemberSettings) {}

  relayHeartbeats(server: ServerProcess, others: readonly Report[]): void {
    if (this.isSending || server.view === null) return;
    // A server without a view is loading its log, and nobody should wait for that.
    const peers = others
      .filter(
        ({ name, busyHeartbeat }) =>
          busyHeartbeat !== undefined && busyHeartbeat !== this.heartbeats.get(name),
      )
      .flatMap(({ name, server: view }) =>
        view === null ? [] : view.node === null ? [name] : [name, view.node.id],
      );
    this.heartbeats = new Map(others.map(({ name, busyHeartbeat }) => [name, busyHeartbeat]));
    if (peers.length === 0) return;
    const ageMs = Math.min(RECONCILE_RETRY_MS, Math.floor(GREATEST_AGE_SHARE * this.settings.downAfterMs));
    const notice: BusyNotice = { peers, ageMs };
    this.isSending = true;
    server.order([MEMBER_COMMAND, 'BUSY', JSON.stringify(notice)], () => (this.isSending = false));
  }

  /** @param mates the other members with the same data */
  sendLimits(server: ServerProcess, all: readonly Report[], mates: readonly Report[]): void {
    const quarantine = all.flatMap(
      (report) =>
        report.quarantine?.filter(({ isTentative }) => !isTentative || mates.includes(report)) ?? [],
    );
    const limits: CommandLimits = { hasBusyTimeout: this.settings.busyTimeoutMs !== undefined, quarantine };
    this.hasSentLimits ||= limits.hasBusyTimeout || quarantine.length > 0;
    if (this.hasSentLimits) server.ensure('limits', [MEMBER_COMMAND, 'LIMITS', JSON.stringify(limits)]);
  }

  /** The server refuses this if the script has written. */
  interruptIf(isOverdue: boolean, server: ServerProcess): void {
    if (isOverdue && !this.hasInterrupted)
      server.order(['SCRIPT', 'KILL'], (problem) => {
        if (problem?.startsWith('BUSY') === true) server.order(['FUNCTION', 'KILL']);
      });
    this.hasInterrupted = isOverdue;
  }
}
