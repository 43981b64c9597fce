/**
 * The interface of a controller, which starts and configures one server of a member that has a group. Plain groups and clusters have
 * different controllers. supervision/servers.ts has the overview.
 */
import type { LocalGroupView } from '../decisions/local-group-view.js';
import type { MemberCondition } from '../model/status-conditions.js';
import type { Report, ServerReport } from '../model/status-report.js';
import type { ServerProcess } from '../components/server-process.js';
import type { SlotRecovery } from './slot-recovery.js';
import type { Witness } from './witness.js';

export interface ReconcileResult {
  /** The components run, and the server does its job in the group. */
  readonly isServing: boolean;
  /** The other members have seen that this server works, so a rollout may stop the next member. */
  readonly isAcknowledged: boolean;
  /** The components accept and use the current passwords. */
  readonly hasCredentials: boolean;
  readonly conditions: readonly MemberCondition[];
}

export type ControllerReport = Pick<ServerReport, 'hasData' | 'view'> & Pick<Report, 'onlyJob' | 'sentinel'>;

export interface Controller {
  /** Null for a witness. */
  readonly server: ServerProcess | null;
  readonly witness: Witness | null;
  /** Recovers slots after `accept-loss`; null outside a cluster. */
  readonly recovery: SlotRecovery | null;
  describe(): ControllerReport;
  readonly hasAllComponents: boolean;
  /** Called every `HEARTBEAT_MS`. */
  heartbeat(): void;
  /** Notifies the proxy and Sentinel clients of the current master. Absent in a cluster, where clients query the nodes. */
  followLeader?(local: LocalGroupView): void;
  /** Starts the components that are not running, and corrects their settings. */
  reconcile(local: LocalGroupView): ReconcileResult;
  /**
   * Makes this member's data the group's data. The callback gets the reason for a refusal, or null.
   * @param lostSlots the slots whose loss the operator has accepted
   */
  acceptLoss(local: LocalGroupView, lostSlots: string, callback: (refusal: string | null) => void): void;
  /** A master switches over first. */
  stop(callback: () => void): void;
  /** Closes the remaining components, after the proxy has stopped. */
  close?(): void;
}
