/**
 * Keeps this replica's data when its master has come back empty (`replica-refuse-empty-master`).
 *
 * Before the replica asks for the stream, it asks the master about its dataset. It does not follow a master that has lost
 * the data which this replica holds. INFO tells that, so sentinels and the nodes of the cluster replace the master. In a
 * durable group the members see to this themselves.
 */
import { formatQuestion, hasLostData, parseOrigin, type DatasetOrigin } from '../../failover/empty-master.js';
import type { Server } from '../../engine/server/server.js';
import type { DatasetRecord } from '../dataset-record.js';
import type { History } from '../history.js';
import { announceChange } from '../hand-over/announcement.js';
import type { MasterCheck } from './handshake.js';

const LOST_DATA =
  'it has come back empty, and this server has the data. To accept the empty dataset, set ' +
  'replica-refuse-empty-master to no here';

export class MasterGuard {
  /** Called when the replica begins to refuse its master. */
  onRefused: () => void = () => undefined;
  private isRefusingMaster = false;
  /** The dataset came from the configured master, in this process or before. */
  private isFromMaster = false;
  /** The configured master has named another dataset than this server's own, and this server has not copied it yet. */
  private isForeign = false;
  private introduced: DatasetOrigin | null = null;
  private synchronisedProcess: string | null = null;
  /**
   * The empty dataset that this server has refused since it was last synchronised. A later order may name its master again: a
   * sentinel that has missed the refusal can promote it, and in a cluster it can win its slots back with a new epoch.
   */
  private refusedDataset: string | null = null;

  constructor(
    private readonly server: Server,
    private readonly history: History,
    private readonly record: DatasetRecord,
  ) {
    server.config.follow(['replica-refuse-empty-master', 'min-replicas-to-acknowledge'], () => {
      if (!this.isOn) this.forgetRefusal();
    });
  }

  /** The replica holds the data that its master has lost, and keeps them. */
  get isRefusing(): boolean {
    return this.isRefusingMaster;
  }

  /** The replica has nothing of its master's dataset. As the master it would erase that dataset when its holder returns. */
  get lacksDataset(): boolean {
    if (!this.isOn || this.isRefusingMaster || this.record.facts.began === 'copied') return false;
    return this.isForeign || this.server.keyspace.size === 0;
  }

  get isOn(): boolean {
    return this.record.isGuardOn;
  }

  /** The question for a handshake; null if the setting is off. */
  get check(): MasterCheck | null {
    const { identity, offset } = this.history;
    // The answer of an earlier handshake says nothing about this one.
    this.introduced = null;
    const position = formatQuestion({ replicationId: identity.replid, offset, process: this.server.runId });
    return this.isOn ? { position, refusal: (reply) => this.judge(reply) } : null;
  }

  /** This server begins to follow a master. @param isFromMaster the present dataset came from that master */
  begin(isFromMaster: boolean): void {
    this.isFromMaster = isFromMaster;
    this.isForeign &&= isFromMaster;
    this.introduced = null;
    if (!isFromMaster || !this.isOn) this.forgetRefusal();
  }

  /** The master has another address. The guard goes on, because it is the same server. */
  noteMoved(): void {
    if (this.record.facts.refusedMaster !== null) this.record.setRefusedMaster(this.configuredMaster);
  }

  /** This cluster node moves to another shard. Its dataset is not that of the new master, also after a restart. */
  noteOtherShard(): void {
    this.record.setOfOtherShard(true);
  }

  /** This server is a master. */
  end(): void {
    this.begin(false);
    this.record.setOfOtherShard(false);
  }

  /** The dataset is that of the master now. */
  noteSynchronised(): void {
    this.isFromMaster = true;
    this.isForeign = false;
    this.isRefusingMaster = false;
    this.refusedDataset = null;
    this.synchronisedProcess = this.introduced?.process ?? null;
    this.record.noteCopied(this.introduced?.dataset ?? null);
  }

  private get configuredMaster(): string {
    const { replicaof } = this.server.config.values;
    return `${replicaof?.host}:${replicaof?.port}`;
  }

  private get holdsData(): boolean {
    if (this.record.facts.isOfOtherShard) return false;
    return this.isFromMaster && this.server.keyspace.databases.some(({ size }) => size > 0);
  }

  private forgetRefusal(): void {
    this.isRefusingMaster = false;
    this.record.setRefusedMaster(null);
  }

  /** @param reply null if the master does not know the question */
  private judge(reply: string | null): string | null {
    const master = reply === null ? null : parseOrigin(reply);
    this.introduced = master;
    if (master !== null && datasetOf(master) === this.refusedDataset) this.isFromMaster = true;
    const { id, refusedMaster } = this.record.facts;
    const held = {
      process: this.synchronisedProcess,
      replicationId: this.history.identity.replid,
      dataset: id,
      hasRefused: refusedMaster === this.configuredMaster,
    };
    this.isForeign = master !== null && master.dataset !== null && master.dataset !== id && !this.holdsData;
    if (master === null || !this.holdsData || !hasLostData(master, held)) {
      this.isRefusingMaster = false;
      return null;
    }
    this.record.setRefusedMaster(this.configuredMaster);
    this.refusedDataset = datasetOf(master);
    if (!this.isRefusingMaster) {
      this.isRefusingMaster = true;
      announceChange(this.server.pubsub);
      this.onRefused();
    }
    return LOST_DATA;
  }
}

/** A release that tells no id of its dataset is recognised by its process. */
function datasetOf({ dataset, process }: DatasetOrigin): string {
  return dataset ?? process;
}
