/** Describes this server's dataset to its replicas, and knows those that refuse it. */
import type { Persistence } from '../../engine/persistence/persistence.js';
import type { Client } from '../../engine/server/clients/client.js';
import type { Server } from '../../engine/server/server.js';
import type { History } from '../history.js';
import type { ReplconfOptions } from '../master/replica-session.js';
import type { Replicas } from '../master/replicas.js';
import type { LastCopyGuard } from './last-copy-guard.js';
import { formatReport, parseQuestion, type MasterProcess, type Question } from './master-report.js';
import { RETURN_MS } from './verdict.js';

/** A refusing replica is forgotten after this long without a query. It repeats its query at least once a second. */
const ASKING_MS = 5000;

export interface RefusingReplica {
  readonly address: string;
  readonly port: number;
  readonly askedMs: number;
  /** The connection of the replica's last query. */
  readonly client: Client;
}

export class ReportService {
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
    private readonly guard: Pick<LastCopyGuard, 'dataset' | 'isPromoted'>,
  ) {}

  onStarted(): void {
    this.startedMs = this.server.steadyClock.nowMs();
    this.hasStartedEmpty = this.server.keyspace.size === 0;
  }

  /** Handles REPLCONF DATASET-ORIGIN. */
  answer(client: Client, options: ReplconfOptions, questionText: string): string {
    const { server, history, process } = this;
    const question = parseQuestion(questionText);
    const address = options.addressOn(client.connection);
    const { listeningPort: port } = options;
    const id = question.runId || `${address}:${port}`;
    this.forgetSilent();
    if (question.isRefusing === false) this.refusing.delete(id);
    else this.refusing.set(id, { address, port, askedMs: server.steadyNowMs, client });
    if (question.isRefusing !== null) return formatReport(history.lineage, process);
    return `${server.runId} ${history.identity.replid} ${this.stateForOlderRelease(question, process)}`;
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
  private stateForOlderRelease({ replid }: Question, process: MasterProcess): string {
    if (process.isPromoted === true || !process.isMaster) return 'copied';
    const isKnown = this.history.lineage.some((history) => history.replid === replid);
    const isYoung = !process.hasChanges || process.uptimeMs < RETURN_MS;
    return this.hasStartedEmpty && isYoung && !isKnown ? 'empty' : 'kept';
  }

  private forgetSilent(): void {
    const nowMs = this.server.steadyNowMs;
    for (const [id, { askedMs }] of this.refusing) if (nowMs - askedMs > ASKING_MS) this.refusing.delete(id);
  }
}
