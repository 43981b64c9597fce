/**
 * A sentinel's side of the window (replication/dataset/restart-window.ts): whether the master has restarted with less data than other
 * servers have. Such a master has failed although it responds, because its replicas are about to copy the loss. Pure.
 *
 *     none -> claimed -> confirmed -> lapsed
 */
import { WINDOW_MS } from '../../failover/restart-window.js';

export interface LossFacts<Server> {
  readonly nowMs: number;
  /** The master's process, and when its last report was requested. */
  readonly runId: string;
  readonly reportedMs: number;
  /** Whether older data may still replace the master's. */
  readonly isReplaceable: boolean;
  /** The running servers that have more data, by that report. */
  readonly claimants: readonly Server[];
}

type State =
  { readonly kind: 'none' } | { readonly kind: 'claimed' | 'confirmed' | 'lapsed'; readonly sinceMs: number };

export class MasterDataLoss<Server> {
  /** The servers that have what the master has lost. Only these may be promoted. */
  holders: ReadonlySet<Server> = new Set();
  /** When the sentinel first saw the master's present process. */
  seenMs = -Infinity;
  private runId = '';
  private state: State = { kind: 'none' };

  /** Since when a loss is claimed or confirmed; null in the other states. The master's reports are urgent meanwhile. */
  get sinceMs(): number | null {
    const { state } = this;
    return state.kind === 'claimed' || state.kind === 'confirmed' ? state.sinceMs : null;
  }

  update({ nowMs, runId, reportedMs, isReplaceable, claimants }: LossFacts<Server>): void {
    if (runId !== this.runId) {
      this.runId = runId;
      this.seenMs = nowMs;
      this.state = { kind: 'none' };
    }
    const sinceMs = this.state.kind === 'none' ? nowMs : this.state.sinceMs;
    if (claimants.length === 0) this.state = { kind: 'none' };
    // Clients avoid a master that counts as down, so it would never get the write that ends its window.
    else if (!isReplaceable || nowMs - sinceMs >= WINDOW_MS) this.state = { kind: 'lapsed', sinceMs };
    // An earlier report may be from before the master's latest writes.
    else this.state = { kind: reportedMs >= sinceMs ? 'confirmed' : 'claimed', sinceMs };
    this.holders = new Set(this.state.kind === 'confirmed' ? claimants : []);
  }
}
