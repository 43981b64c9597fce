/**
 * Notifies this member's server of which other servers are busy and which commands are quarantined, and kills its script after the busy
 * timeout.
 */
import {
  MEMBER_COMMAND,
  type BusyNotice,
  type CommandLimits,
} from '../../instance/administration/member-protocol.js';
import { serverName } from '../model/member-list.js';
import type { ServerReport } from '../model/status-report.js';
import type { MemberSettings } from '../model/settings.js';
import type { ServerProcess } from '../components/server-process.js';
import { RECONCILE_RETRY_MS } from '../timeouts.js';

/** A relayed busy heartbeat is up to one reconciliation old. At most this share of a short `--down-after` is deducted for that age. */
const MAX_AGE_SHARE = 0.1;

export class BusyServerNotifier {
  private heartbeats = new Map<string, number | undefined>();
  /** Only one notice is in flight at a time, so that outdated ones do not pile up at a server that is busy itself. */
  private isSending = false;
  private hasSentLimits = false;
  private hasInterrupted = false;

  constructor(private readonly settings: MemberSettings) {}

  relayHeartbeats(server: ServerProcess, others: readonly ServerReport[]): void {
    if (this.isSending || server.view === null) return;
    const former = this.heartbeats;
    this.heartbeats = new Map();
    const peers: string[] = [];
    for (const { name: member, shard, view, busyHeartbeat } of others) {
      if (busyHeartbeat === undefined) continue;
      const name = serverName(member, shard?.number);
      this.heartbeats.set(name, busyHeartbeat);
      // A server without a view is loading its AOF, and the other servers should not wait for that.
      if (view === null || busyHeartbeat === former.get(name)) continue;
      peers.push(name);
      if (view.node !== null) peers.push(view.node.id);
    }
    if (peers.length === 0) return;
    const ageMs = Math.min(RECONCILE_RETRY_MS, Math.floor(MAX_AGE_SHARE * this.settings.downAfterMs));
    const notice: BusyNotice = { peers, ageMs };
    this.isSending = true;
    server.sendCommand([MEMBER_COMMAND, 'BUSY', JSON.stringify(notice)], () => (this.isSending = false));
  }

  /** @param peers the other servers of the shard */
  sendLimits(server: ServerProcess, all: readonly ServerReport[], peers: readonly ServerReport[]): void {
    const quarantine = all.flatMap(
      (report) =>
        report.quarantine?.filter(({ isTentative }) => !isTentative || peers.includes(report)) ?? [],
    );
    const limits: CommandLimits = { hasBusyTimeout: this.settings.busyTimeoutMs !== undefined, quarantine };
    this.hasSentLimits ||= limits.hasBusyTimeout || quarantine.length > 0;
    if (this.hasSentLimits) server.ensure('limits', [MEMBER_COMMAND, 'LIMITS', JSON.stringify(limits)]);
  }

  /** The server refuses to kill a script or function that has written. */
  interruptIf(isOverdue: boolean, server: ServerProcess): void {
    if (isOverdue && !this.hasInterrupted)
      server.sendCommand(['SCRIPT', 'KILL'], (problem) => {
        if (problem?.startsWith('BUSY') === true) server.sendCommand(['FUNCTION', 'KILL']);
      });
    this.hasInterrupted = isOverdue;
  }
}
