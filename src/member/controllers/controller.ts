/** The work of a member that has a group. It differs between a Sentinel group and a cluster. */
import type { Proxy } from '../../proxy/proxy.js';
import type { FileUsers } from '../access/file-users.js';
import type { Ledger } from '../access/ledger.js';
import type { LocalView } from '../decisions/local-view.js';
import type { MemberName } from '../model/member-list.js';
import type { Note } from '../model/note-kinds.js';
import type { Report, ServerReport } from '../model/report.js';
import type { ConfigurationFacts } from '../components/configuration.js';
import type { PartContext, ServerProcess } from '../components/server-process.js';
import type { SlotRecovery } from './slot-recovery.js';
import type { Witness } from './witness.js';

export interface ControllerContext extends PartContext {
  readonly ledger: Ledger;
  readonly fileUsers: FileUsers;
  /** Null for a witness. */
  proxy(): Proxy | null;
  configurationFacts(): ConfigurationFacts;
  answeredAtMs(name: MemberName): number | null;
}

/** The result of one reconciliation of the group. */
export interface Condition {
  /** The parts run, and the member does its share. */
  readonly works: boolean;
  /** The other members know that, too. So the next one may be stopped. */
  readonly isAcknowledged: boolean;
  /** The parts accept and use the present passwords. */
  readonly hasLogins: boolean;
  readonly notes: readonly Note[];
}

export type ControllerReport = Pick<ServerReport, 'hasData' | 'view'> & Pick<Report, 'onlyJob' | 'sentinel'>;

export interface Controller {
  /** Null for a witness. */
  readonly server: ServerProcess | null;
  readonly witness: Witness | null;
  /** Null outside a cluster. */
  readonly recovery: SlotRecovery | null;
  describe(): ControllerReport;
  /** Whether all processes run and answer. */
  readonly hasAllParts: boolean;
  /** Called every `HEARTBEAT_MS`. */
  heartbeat(): void;
  /** Tells the proxy and Sentinel clients who leads. In a cluster they ask the nodes. */
  followLeader?(local: LocalView): void;
  /** Starts the parts that do not run, and corrects their settings. */
  reconcile(local: LocalView): Condition;
  /** Makes this member's data the group's. The callback gets the reason against it, or null. @param lostSlots those that the operator has given up */
  acceptLoss(local: LocalView, lostSlots: string, callback: (refusal: string | null) => void): void;
  /** Ends the server. A master hands over first. */
  stop(callback: () => void): void;
  /** Ends the rest, after the proxy has stopped. */
  close?(): void;
}
