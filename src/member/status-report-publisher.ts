/** Decides when a member's subscribers get an update, and numbers the revisions of its report and its routing. */
import { shardedLayoutOf } from './model/shard-layout.js';
import { isSharded } from './model/member-list.js';
import type { Report, ServerReport } from './model/status-report.js';
import type { Routing } from './model/proxy-routing.js';
import { hasReached, type Deadlines } from './model/reconcile-scheduler.js';
import type { Topic } from './peers/protocol.js';
import { REPORT_BATCH_MS } from './timeouts.js';

export class StatusReportPublisher {
  routing: Routing | undefined;
  /** The report as proxies see it. It is replaced only when a field changes that proxies read. */
  proxyReport: Report | undefined;
  readonly revisions = { report: 0, routing: 0 };
  private readonly published = new Map<string, string>();
  private reportAtMs = -Infinity;

  constructor(
    private readonly deadlines: Deadlines,
    private readonly push: (topic: Topic) => void,
  ) {}

  /**
   * Returns whether the report has a new revision.
   * @param access the other state that determines whether a subscriber is authorized, and which secrets it gets
   * @param responseState the other state on which the responses to members depend
   */
  update(report: Report, routing: Routing, access: unknown, responseState: unknown): boolean {
    const { backup, reachedRuns, addresses, servers, ...rest } = report;
    const urgent = [
      // Only the number of `--config` fingerprints is compared, because the list can be long, and the ledger's digest covers it.
      { ...rest, typedNotes: undefined, access: { ...rest.access, files: rest.access?.files?.length } },
      servers.map(urgentFieldsOf),
      backup && { ...backup, newestMs: 0 },
    ];
    // Changes of these fields are batched, because they happen often, or at all members simultaneously.
    const batched = JSON.stringify([
      backup,
      reachedRuns,
      addresses,
      report.typedNotes,
      servers.map(({ typedNotes, fitness, silenceLimitMs, usedBytes }) => [
        typedNotes,
        fitness,
        silenceLimitMs,
        usedBytes,
      ]),
    ]);
    const isRevised =
      this.hasChanged('urgent', urgent) ||
      (batched !== this.published.get('batched') &&
        hasReached(this.deadlines, this.reportAtMs + REPORT_BATCH_MS));
    if (isRevised) {
      this.published.set('batched', batched);
      this.reportAtMs = this.deadlines.monotonicMs();
      this.revisions.report++;
    }
    if (this.hasChanged('answers', [this.revisions.report, access, responseState])) this.push('report');

    const forProxies = [
      report.list,
      report.group?.id,
      report.identity,
      report.isEphemeral,
      shardedLayoutOf(report.group)?.version,
      addresses,
    ];
    if (this.hasChanged('proxy report', forProxies))
      this.proxyReport = isSharded(report.list) ? { ...report, servers: [] } : report;
    if (this.hasChanged('routing', [routing, forProxies, access])) {
      this.routing = routing;
      this.revisions.routing++;
      this.push('routing');
    }
    return isRevised;
  }

  private hasChanged(subject: string, value: unknown): boolean {
    const text = JSON.stringify(value);
    if (text === this.published.get(subject)) return false;
    this.published.set(subject, text);
    return true;
  }
}

function urgentFieldsOf(report: ServerReport): object {
  const { view, fitness } = report;
  return {
    ...report,
    view: view && { ...view, offset: 0 },
    fitness: fitness?.links.flatMap(({ name, state }) => (state === 'up' ? [] : [name, state])),
    typedNotes: undefined,
    silenceLimitMs: undefined,
    usedBytes: undefined,
  };
}
