/** The interface through which `vedette up` presents a running topology of any kind. */
import type { LocalFailoverObserver } from '../../../operations/monitoring/live/local-failover-observer.js';
import type { Roles } from '../../topologies/control/roles.js';
import type { Member } from '../../topologies/member.js';
import type { OutputPrinter } from '../output-printer.js';
import type { Access } from '../target-flags.js';
import type { TopologyProxy } from '../../topologies/topology-proxy.js';
import type { Topology } from '../../topologies/topology.js';

export interface TopologyPresenter {
  readonly topology: Topology;
  readonly roles: Roles;
  readonly observer: LocalFailoverObserver;
  readonly proxy: TopologyProxy | null;
  /** The addresses to show in place of internal ones. */
  readonly publicAddresses?: ReadonlyMap<string, string>;
  /** A master at the start. */
  readonly firstMaster: Member;
  /** The topology as a target for the code of `vedette status`. */
  access(): Promise<Access>;
  /** Environment variables for a command that --exec runs. Several addresses are separated by commas. */
  environment(): Record<string, string>;
  /** Fields of the first JSON object. */
  readyFields(): object;
  /** Prints the addresses, and how to connect. */
  introduce(screen: OutputPrinter): void;
  /** An explanation to print after a member has restarted; null if none is needed. */
  explainRestart(member: Member): Promise<string | null>;
}
