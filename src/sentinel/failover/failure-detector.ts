/**
 * Failure detection: the suspicion of an instance (SDOWN) and the agreement on a master's failure (ODOWN).
 *
 * The sentinel calls it after each event that may change them: a reply, a lost connection, a deadline. The detector reports
 * the change, and the sentinel acts on it.
 */
import type { Instance } from '../instances/instance.js';
import type { MonitoredMaster } from '../instances/master.js';
import { describeHold } from '../events.js';
import type { SentinelEventPublisher } from '../event-publisher.js';
import type { Periods } from '../timing-parameters.js';

export class FailureDetector {
  constructor(
    private readonly events: SentinelEventPublisher,
    private readonly periods: Periods,
  ) {}

  /**
   * Returns true if the suspicion has changed.
   * @param readMs the time up to which replies have been read
   */
  updateSuspicion(instance: Instance, master: MonitoredMaster, nowMs: number, readMs: number): boolean {
    const dueMs = instance.suspicionDueMs();
    const suspected = dueMs !== null && readMs >= dueMs;
    if (instance === master && !master.suspected) this.#publishVerdict(master, readMs);
    if (suspected === instance.suspected) return false;
    const peer = instance.reference;
    if (suspected) {
      instance.suspectedSinceMs = nowMs;
      instance.lastSuspectedMs = nowMs;
      const silentMs = Math.round(nowMs - (instance.link.suspicion.silentSinceMs ?? nowMs));
      this.events.publishFailover({ kind: 'suspected', master: master.reference, peer, silentMs });
    } else {
      instance.suspectedSinceMs = null;
      instance.scriptKillSent = false;
      this.events.publishFailover({ kind: 'cleared', master: master.reference, peer });
      if (instance === master) this.#forgetReports(master);
    }
    return true;
  }

  updateAgreement(master: MonitoredMaster, nowMs: number): 'reached' | 'lapsed' | null {
    const agreeing = 1 + master.reports.count(nowMs);
    const { quorum } = master.settings;
    const change = master.agreement.evaluate(nowMs, master.suspected, agreeing, quorum);
    if (change === 'reached') {
      this.events.publishFailover({ kind: 'confirmed', master: master.reference, agreeing, quorum });
    } else if (change === 'lapsed') {
      this.events.publishFailover({ kind: 'lapsed', master: master.reference });
    }
    if (!master.agreement.holds) this.#publishHold(master, agreeing, nowMs);
    return change;
  }

  /** When time alone changes the agreement or makes its absence worth reporting; null for never. */
  agreementDueMs(master: MonitoredMaster): number | null {
    if (master.suspectedSinceMs === null) return null;
    const expiryMs = master.reports.nextExpiryMs;
    // A report is valid up to and including its expiry, so check just after it.
    if (master.agreement.holds) return expiryMs === null ? null : expiryMs + 1;
    return master.publishedHold === '' ? master.suspectedSinceMs + this.periods.askMs : null;
  }

  #publishVerdict(master: MonitoredMaster, readMs: number): void {
    const { verdict, refusedSinceMs, earlySuspicion } = master;
    if (refusedSinceMs === null) return;
    if (verdict.kind === 'dead' && readMs >= verdict.fromMs) {
      this.events.publishFailover({ kind: 'found-dead', master: master.reference });
    } else if (verdict.kind === 'chain' && earlySuspicion.shouldReportChain(refusedSinceMs)) {
      this.events.publishFailover({
        kind: 'chain-stopped',
        master: master.reference,
        failovers: verdict.failovers,
      });
    }
  }

  /** Publishes once why there is no agreement, when the peers have had one `ask-period` to reply. */
  #publishHold(master: MonitoredMaster, agreeing: number, nowMs: number): void {
    const { suspectedSinceMs } = master;
    if (suspectedSinceMs === null || nowMs < suspectedSinceMs + this.periods.askMs) return;
    const unreachable = [...master.peers.values()].filter(({ elector }) => !elector.reachable).length;
    const reason = { cause: 'no-quorum', agreeing, quorum: master.settings.quorum, unreachable } as const;
    const text = describeHold(reason);
    if (text === master.publishedHold) return;
    master.publishedHold = text;
    this.events.publishFailover({ kind: 'held-back', master: master.reference, reason });
  }

  /** The master is up again, so the reports about its failure must not count for the next one. */
  #forgetReports(master: MonitoredMaster): void {
    master.reports.withdrawAll();
    master.publishedHold = '';
    for (const peer of master.peers.values()) {
      peer.queriedAtMs = null;
      peer.prompted = false;
    }
  }
}
