/**
 * Determines whether and how this replica has lost its master. Its `vedette serve` member reports a silent machine long before the timeout.
 */
import { formatAddress } from '../../client/address.js';
import { MISSED_HEARTBEAT_MS, SKEW_MS } from '../../failover/durable/timeouts.js';
import type { ReplicaSession } from '../master/replica-session.js';
import type { BusyPeers } from './busy-peers.js';
import type { FactSources } from './state-machine-inputs.js';

export class MasterLossDetector {
  /** Called after each report. */
  readonly listeners: (() => void)[] = [];
  /** When the member last reported. All times here are on the steady clock. */
  reportedAtMs = 0;
  private reportedAddress = '';

  constructor(
    private readonly sources: Pick<FactSources, 'server' | 'link'>,
    readonly busyPeers: BusyPeers,
    private readonly masterName: () => string | undefined,
  ) {}

  /** How long the replication stream has been silent, not counting what a slow command explains. */
  get masterSilentMs(): number {
    const link = this.sources.link();
    if (link === null) return Infinity;
    const { lastStreamMs } = link;
    return (
      this.nowMs - Math.max(lastStreamMs, this.busyPeers.excusedUntilMs(this.masterName(), lastStreamMs))
    );
  }

  /** The time up to which a slow command explains the silence of a replica. */
  excusedUntilMs(replica: ReplicaSession, silentSinceMs = replica.lastHeardMs): number {
    if (this.includes(replica)) return -Infinity;
    return this.busyPeers.excusedUntilMs(replica.options.introduction?.declaration?.name, silentSinceMs);
  }

  /**
   * From when the master's machine is considered silent; Infinity without a report. The stream must be silent too, because the member does
   * not see it and it may still flow.
   */
  get machineSilentAtMs(): number {
    const link = this.reportedAddress === '' ? null : this.sources.link();
    if (link === null || formatAddress(link) !== this.reportedAddress) return Infinity;
    return Math.max(this.reportedAtMs, link.lastStreamMs + MISSED_HEARTBEAT_MS);
  }

  get isMachineSilent(): boolean {
    return this.nowMs >= this.machineSilentAtMs;
  }

  /** How the master was lost; null if it was not. Silence of the stream alone shows a loss only where masters send heartbeats. */
  get loss(): 'refused' | 'silent' | null {
    const { values } = this.sources.server.config;
    const link = this.sources.link();
    if (link === null || link.stateName === 'sync' || !link.hasReceivedStream) return null;
    if (link.isRefused && values['durable-down-when-refused']) return 'refused';
    const timeoutMs = values['durable-election-timeout'] || Infinity;
    return this.isMachineSilent || this.masterSilentMs >= timeoutMs ? 'silent' : null;
  }

  /**
   * Whether a replica's machine is reported silent, as a master is told about its only replica. The report is ignored if that replica was
   * heard at about that time, or since.
   */
  includes({ address: host, port, lastHeardMs }: ReplicaSession): boolean {
    return (
      lastHeardMs < this.reportedAtMs - SKEW_MS && formatAddress({ host, port }) === this.reportedAddress
    );
  }

  /** @param address that of the server whose machine is silent; empty if there is none */
  recordReport(address: string): void {
    this.reportedAddress = address;
    this.reportedAtMs = this.nowMs;
    for (const listener of this.listeners) listener();
  }

  private get nowMs(): number {
    return this.sources.server.steadyClock.nowMs();
  }
}
