/** A master or a replica: an instance with INFO. */
import { withEarlierReport } from '../../replication/dataset/restart-window.js';
import type { ServerFacts } from '../../replication/dataset/server-facts.js';
import { joinHostPort } from './address.js';
import { Instance, type InstanceWatcher } from './instance.js';
import type { DurableReport } from './durable-mode-info.js';
import type { InfoReport } from './info-report.js';
import type { InstanceLink } from './instance-link.js';

export type ReportedRole = 'master' | 'replica';

export abstract class ServerInstance extends Instance {
  abstract override readonly role: ReportedRole;

  /** The last INFO reply; empty before the first one. */
  infoText = '';
  infoAtMs: number | null = null;
  /** When the last INFO that got a reply was requested. The reply describes the server at that time or later. */
  infoAsOfMs: number | null = null;
  /** The number of pending INFO replies, and when the last one was requested. */
  pendingInfoCount = 0;
  infoRequestedAtMs = -Infinity;
  /** When the last reply to INFO came, if it was an error. The next request waits, or it would flood the server. */
  infoRefusedMs: number | null = null;
  /** When to request INFO before the period is over. */
  infoWantedMs = Infinity;
  reportNumber = 0;
  /** The role in the last INFO reply, and since when the server has reported it. */
  reportedRole: ReportedRole;
  reportedRoleSinceMs: number;
  /** When the server was found restarted; null once it has replied PONG since. */
  rebootedSinceMs: number | null = null;
  offset = 0n;
  /** The server's state in a durable group; null if it is not in durable mode. */
  durable: DurableReport | null = null;
  dataset: ServerFacts | null = null;
  /** The server is a replica, and has its master's stream. */
  masterLinkUp = false;
  listedReplicas: InfoReport['replicas'] = [];
  /** When the first INFO on the present connection came; null before that, when another process may have the address. */
  identifiedSinceMs: number | null = null;

  protected constructor(watcher: InstanceWatcher, link: InstanceLink, role: ReportedRole, nowMs: number) {
    super(watcher, link);
    this.reportedRole = role;
    this.reportedRoleSinceMs = nowMs;
  }

  get replicationIds(): readonly string[] {
    return this.dataset?.histories.slice(0, 2).map(({ replid }) => replid) ?? [];
  }

  /** The server's name in the group's history, which is the one in the configuration file. */
  get recordName(): string {
    return joinHostPort(this.host, this.address.port);
  }

  /** The term in which the server leads a durable group; null if it leads none. */
  get leadingTerm(): number | null {
    const { durable, reportedRole } = this;
    return durable !== null && durable.state === 'leading' && reportedRole === 'master' ? durable.term : null;
  }

  /** Applies the INFO fields that both roles have. */
  protected applyCommonInfo(report: InfoReport, text: string, requestedAtMs: number, nowMs: number): void {
    this.dataset = withEarlierReport(report.dataset, this.dataset, nowMs - (this.infoAtMs ?? nowMs));
    this.infoText = text;
    this.infoAtMs = nowMs;
    this.infoAsOfMs = requestedAtMs;
    this.reportNumber++;
    this.durable = report.durable;
    if (report.role === 'replica') this.masterLinkUp = report.masterLinkUp ?? false;
    this.listedReplicas = report.replicas;
    this.identifiedSinceMs ??= nowMs;
    if (report.offset !== null) this.offset = report.offset;
    if (report.role !== null && report.role !== this.reportedRole) {
      this.reportedRole = report.role;
      this.reportedRoleSinceMs = nowMs;
    }
  }
}
