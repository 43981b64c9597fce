/** Describes this server's dataset to its replicas, and knows those that refuse it. */
import type { Persistence } from '../../engine/persistence/persistence.js';
import type { Client } from '../../engine/server/clients/client.js';
import type { Server } from '../../engine/server/server.js';
import type { History } from '../history.js';
import type { ReplconfOptions } from '../master/replica-session.js';
import type { Replicas } from '../master/replicas.js';
import type { DataLossGuard } from './data-loss-guard.js';
import {
  formatReport,
  parseReportQuery,
  type MasterProcess,
  type ReportQuery,
} from './master-dataset-report.js';
import { REPLICA_RETURN_MS } from './resync-safety-verdict.js';

/** A refusing replica is forgotten after this long without a query. It repeats its query at least once a second. */
const QUERY_EXPIRY_MS = 5000;

export interface RefusingReplica {
  readonly address: string;
  readonly port: number;
  readonly queriedAtMs: number;
  /** The connection of the replica's last query. */
  readonly client: Client;
}

export class DatasetReportService {
  /** The replicas that refuse this master, by run id, because several replicas can have one address. */
  private readonly refusing = new Map<string, RefusingReplica>();
  /** When the dataset was loaded. */
  private startedMs = 0;
  private hasStartedEmpty = false;

  constructor(
    private readonly server: Server,
    private readonly persistence: Pick<Persistence, 'hasFoundLog'>,
    private readonly history: History,
    private readonly replicas: Replicas,
    private readonly guard: Pick<DataLossGuard, 'dataset' | 'isPromoted'>,
  ) {}

  onStarted(): void {
    this.startedMs = this.server.steadyClock.nowMs();
    this.hasStartedEmpty = this.server.keyspace.size === 0;
  }

  /** Handles REPLCONF DATASET-ORIGIN. */
  handleQuery(client: Client, options: ReplconfOptions, queryText: string): string {
    const { server, history, process } = this;
    const query = parseReportQuery(queryText);
    const address = options.addressOn(client.connection);
    const { listeningPort: port } = options;
    const id = query.runId || `${address}:${port}`;
    this.forgetSilent();
    if (query.isRefusing === false) this.refusing.delete(id);
    else this.refusing.set(id, { address, port, queriedAtMs: server.steadyNowMs, client });
    if (query.isRefusing !== null) return formatReport(history.lineage, process);
    return `${server.runId} ${history.identity.replid} ${this.stateForOlderRelease(query, process)}`;
  }

  /** The replicas that refuse this master. Sentinels must learn of them from it, because they may be the only ones that have the data. */
  refusingReplicas(): RefusingReplica[] {
    this.forgetSilent();
    return [...this.refusing.values()].filter(({ client }) => this.replicas.of(client) === undefined);
  }

  private get process(): MasterProcess {
    const { server, persistence, guard } = this;
    return {
      runId: server.runId,
      uptimeMs: Math.floor(server.steadyNowMs - this.startedMs),
      isMaster: server.role === 'master',
      isPromoted: guard.isPromoted,
      hasLoadedLog: persistence.hasFoundLog,
      hasStartedEmpty: this.hasStartedEmpty,
      hasChanges: guard.dataset.hasChanges,
      keys: guard.dataset.keys,
    };
  }

  /** During a rolling upgrade a replica of 0.6.0 refuses the state `empty`. */
  private stateForOlderRelease({ replid }: ReportQuery, process: MasterProcess): string {
    if (process.isPromoted === true || !process.isMaster) return 'copied';
    const isKnown = this.history.lineage.some((history) => history.replid === replid);
    const isYoung = !process.hasChanges || process.uptimeMs < REPLICA_RETURN_MS;
    return this.hasStartedEmpty && isYoung && !isKnown ? 'empty' : 'kept';
  }

  private forgetSilent(): void {
    const nowMs = this.server.steadyNowMs;
    for (const [id, { queriedAtMs }] of this.refusing)
      if (nowMs - queriedAtMs > QUERY_EXPIRY_MS) this.refusing.delete(id);
  }
}
