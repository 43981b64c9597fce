/**
 * Where this server's dataset comes from (failover/empty-master.ts). With `replica-refuse-empty-master` the record is in a
 * file beside the snapshot, because the master and its replicas may restart again before the master is replaced.
 */
import { isDatasetId } from '../failover/empty-master.js';
import { parseJsonObject } from '../failover/durable/json-object.js';
import { systemErrorText } from '../base/platform/system-errors.js';
import { textFromBytes } from '../base/resp/ascii.js';
import type { Server } from '../engine/server/server.js';

const FILE_MODE = 0o644;

export interface DatasetFacts {
  readonly id: string;
  /** `loaded`: the server has found data that it has no record of. */
  readonly began: 'empty' | 'loaded' | 'copied';
  /** On the wall clock. */
  readonly beganAtMs: number;
  /** The configured master, as `host:port`, if this server refuses it. */
  readonly refusedMaster: string | null;
  /** This cluster node has moved to another shard, and still has the dataset of its former one. */
  readonly isOfOtherShard: boolean;
}

export class DatasetRecord {
  /** Null until the dataset is loaded. */
  private current: DatasetFacts | null = null;
  /** A file must not stay behind with outdated facts when the setting is switched off. */
  private hasFile = false;
  private isSaved = false;
  private hasLoggedFailure = false;

  constructor(private readonly server: Server) {
    server.config.follow(
      ['replica-refuse-empty-master', 'min-replicas-to-acknowledge', 'dir', 'dbfilename'],
      () => {
        this.isSaved = false;
        this.save();
      },
    );
  }

  /** Durable groups have a stricter rule of their own. */
  get isGuardOn(): boolean {
    const { values } = this.server.config;
    return values['replica-refuse-empty-master'] && values['min-replicas-to-acknowledge'] === 0;
  }

  get facts(): DatasetFacts {
    return (this.current ??= this.newFacts('empty'));
  }

  /**
   * The dataset has been loaded. An empty log continues the recorded dataset, because its data were deleted. An empty snapshot
   * does not, because it may be older than all data.
   */
  begin(isEmpty: boolean, hasFoundLog: boolean): void {
    const saved = this.read();
    const isContinued = saved !== null && (!isEmpty || hasFoundLog);
    this.current = isContinued ? saved : this.newFacts(isEmpty ? 'empty' : 'loaded');
    this.isSaved = isContinued;
    this.save();
  }

  /** This server has the dataset of its master. @param id null if the master has not told it */
  noteCopied(id: string | null): void {
    const copied = this.newFacts('copied');
    const next = { ...copied, id: id ?? copied.id };
    if (this.facts.began === 'copied' && this.facts.id === next.id && !this.facts.isOfOtherShard)
      this.setRefusedMaster(null);
    else this.change(next);
  }

  setRefusedMaster(refusedMaster: string | null): void {
    if (this.current === null) return;
    if (refusedMaster !== this.current.refusedMaster) this.change({ ...this.current, refusedMaster });
    else this.save();
  }

  setOfOtherShard(isOfOtherShard: boolean): void {
    if (isOfOtherShard !== this.facts.isOfOtherShard) this.change({ ...this.facts, isOfOtherShard });
  }

  private get path(): string {
    return `${textFromBytes(this.server.config.values.dbfilename)}.origin`;
  }

  /** A dataset takes the run id of the process in which it began. */
  private newFacts(began: DatasetFacts['began']): DatasetFacts {
    const { clock } = this.server.platform;
    return {
      id: this.server.runId,
      began,
      beganAtMs: Math.floor(clock.nowMs()),
      refusedMaster: null,
      isOfOtherShard: false,
    };
  }

  private change(facts: DatasetFacts): void {
    this.current = facts;
    this.isSaved = false;
    this.save();
  }

  /** It blocks, because the facts change seldom and must be on disk before the data that they describe. */
  private save(): void {
    if (this.current === null || this.isSaved || !(this.isGuardOn || this.hasFile)) return;
    const text = `${JSON.stringify({ format: 1, ...this.current }, null, 2)}\n`;
    try {
      this.server.platform.disk.replaceFileSync(this.path, Buffer.from(text, 'latin1'), FILE_MODE);
      this.hasFile = true;
      this.isSaved = true;
      this.hasLoggedFailure = false;
    } catch (error) {
      if (!this.hasLoggedFailure) this.warn('written', systemErrorText(error));
      this.hasLoggedFailure = true;
    }
  }

  private read(): DatasetFacts | null {
    const { disk } = this.server.platform;
    try {
      this.hasFile = disk.statusSync(this.path) !== null;
      if (!this.hasFile) return null;
      const facts = parseFacts(disk.readFileSync(this.path).toString('latin1'));
      if (facts === null) this.warn('used', 'its content is not valid');
      return facts;
    } catch (error) {
      this.warn('read', systemErrorText(error));
      return null;
    }
  }

  private warn(what: string, reason: string): void {
    this.server.log.warning(
      `${this.path} cannot be ${what}: ${reason}. Without it replica-refuse-empty-master may miss a loss of data over a restart`,
    );
  }
}

function parseFacts(text: string): DatasetFacts | null {
  const { id, began, beganAtMs, refusedMaster, isOfOtherShard } = parseJsonObject(text) ?? {};
  if (!isDatasetId(id) || typeof beganAtMs !== 'number') return null;
  if (began !== 'empty' && began !== 'loaded' && began !== 'copied') return null;
  return refusedMaster === null || typeof refusedMaster === 'string'
    ? { id, began, beganAtMs, refusedMaster, isOfOtherShard: isOfOtherShard === true }
    : null;
}
