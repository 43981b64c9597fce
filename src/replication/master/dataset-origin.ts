/** This master describes its dataset to its replicas, so that they do not copy a loss of data (failover/empty-master.ts). */
import {
  formatOrigin,
  parseQuestion,
  type DatasetOrigin,
  type OriginQuestion,
} from '../../failover/empty-master.js';
import type { Persistence } from '../../engine/persistence/persistence.js';
import type { Server } from '../../engine/server/server.js';
import type { Client } from '../../engine/server/clients/client.js';
import type { DatasetRecord } from '../dataset-record.js';
import type { History } from '../history.js';
import type { ReplconfOptions } from './replica-session.js';
import type { Replicas } from './replicas.js';

/**
 * Replicas connect again within this time. After it, a master that was written to counts as one that was emptied on
 * purpose: its data are worth more than those of a replica that was away for longer.
 */
const RETURN_MS = 60_000;

/** A replica that keeps its data asks again at least once a second. */
const ASKING_MS = 5000;

/** A replica that asks about the dataset and does not follow this master yet. */
export interface AskingReplica {
  readonly address: string;
  readonly port: number;
  readonly askedMs: number;
  /** The connection of its last question. */
  readonly client: Client;
}

export class DatasetOrigins {
  /** By the replica's run id, because several replicas can have one address. */
  private readonly asking = new Map<string, AskingReplica>();
  /** When the dataset began, on the monotonic clock. */
  private beganMs = -Infinity;
  private hasStartedEmpty = false;
  private changesAtStart = 0;

  constructor(
    private readonly server: Server,
    private readonly persistence: Pick<Persistence, 'hasFoundLog'>,
    private readonly history: History,
    private readonly replicas: Replicas,
    private readonly record: DatasetRecord,
  ) {}

  /** The dataset has been loaded. */
  begin(): void {
    const { platform, keyspace } = this.server;
    const { clock } = platform;
    this.hasStartedEmpty = keyspace.databases.every(({ size }) => size === 0);
    this.record.begin(this.hasStartedEmpty, this.persistence.hasFoundLog);
    this.beganMs = clock.monotonicMs() - Math.max(0, clock.nowMs() - this.record.facts.beganAtMs);
    this.changesAtStart = keyspace.dirty;
  }

  /** A replica that followed this master has disconnected. */
  noteGone(client: Client): void {
    for (const [id, replica] of this.asking) if (replica.client === client) this.asking.delete(id);
  }

  /** Answers REPLCONF DATASET-ORIGIN. */
  textFor(client: Client, options: ReplconfOptions, questionText: string): string {
    const { server, history, record } = this;
    const question = parseQuestion(questionText);
    const address = options.addressOn(client.connection);
    const { listeningPort: port } = options;
    const askedMs = server.platform.clock.monotonicMs();
    this.forgetSilent();
    this.asking.set(question.process ?? `${address}:${port}`, { address, port, askedMs, client });
    const origin = { process: server.runId, replicationId: history.identity.replid };
    const state = this.stateFor(question);
    if (question.process !== null) return formatOrigin({ ...origin, state, dataset: record.facts.id });
    // Without the id of the dataset a replica would take any restart of a young dataset for a loss.
    const isKept = state === 'restored' || (state === 'empty' && !this.hasStartedEmpty);
    return formatOrigin({ ...origin, state: isKept ? 'kept' : state, dataset: null });
  }

  /**
   * The replicas that refuse this master at present. Sentinels must learn of them from this master, because they may be the
   * only ones that hold the data.
   */
  refusingReplicas(): AskingReplica[] {
    this.forgetSilent();
    return [...this.asking.values()].filter(({ client }) => this.replicas.of(client) === undefined);
  }

  private forgetSilent(): void {
    const nowMs = this.server.platform.clock.monotonicMs();
    for (const [id, { askedMs }] of this.asking) if (nowMs - askedMs > ASKING_MS) this.asking.delete(id);
  }

  private stateFor(question: OriginQuestion): DatasetOrigin['state'] {
    const { facts, isGuardOn } = this.record;
    if (facts.began === 'copied') return 'copied';
    // Without the setting there is no record, so loaded data may have been written after an empty start.
    if (this.continuesHistoryOf(question) || (facts.began === 'loaded' && isGuardOn)) return 'restored';
    return facts.began === 'empty' && this.isYoungOrUnused ? 'empty' : 'kept';
  }

  private get isYoungOrUnused(): boolean {
    const { platform, keyspace } = this.server;
    const isUnused = this.hasStartedEmpty && keyspace.dirty === this.changesAtStart;
    return isUnused || platform.clock.monotonicMs() - this.beganMs < RETURN_MS;
  }

  /** An empty dataset counts only if it is ahead of the replica, as after a FLUSHALL that the replica has missed. */
  private continuesHistoryOf({ replicationId, offset }: OriginQuestion): boolean {
    const { previous } = this.history.identity;
    return previous?.replid === replicationId && (offset < previous.end || !this.hasStartedEmpty);
  }
}
