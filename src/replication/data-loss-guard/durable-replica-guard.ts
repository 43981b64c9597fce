/**
 * The guard of a server in a durable group or under a member. Unless the source of a full resynchronization has all acknowledged writes,
 * the dataset is saved first, and the server waits for as long as that fails.
 *
 *     following -> saving -> secured -> following
 *                  ^    |
 *                cannot-save
 *
 * A member's group is not durable yet while it grows beyond one server. Its replicas then refuse a master that has started without data.
 */
import type { Timer } from '../../base/platform/platform.js';
import type { SaveReason } from '../../engine/persistence/rescued-files/kinds.js';
import type { StreamPosition } from '../../engine/persistence/snapshot/snapshot-frame.js';
import { compareServers, type Relation } from '../dataset/dataset-comparison.js';
import { historyOf } from '../dataset/histories.js';
import type { DatasetFacts } from '../dataset/identity.js';
import { lossByRestart } from '../dataset/restart-window.js';
import type { ServerFacts } from '../dataset/server-facts.js';
import type { MasterVerdict } from '../replica/handshake.js';
import { SAVE_RETRY_MS, type Blockage, type GuardContext } from './guard-context.js';
import type { LocalDataset } from './local-dataset.js';

/** What is known of a position in a replication stream. */
type DatasetPosition = Partial<StreamPosition>;

type State =
  | { readonly kind: 'following' }
  | { readonly kind: 'refusing'; readonly reason: string }
  | { readonly kind: 'saving' }
  | { readonly kind: 'cannot-save'; readonly timer: Timer }
  /** At this value of the change counter the dataset was in a file, or on a live master. */
  | { readonly kind: 'secured'; readonly changeCount: number };

const FOLLOWING: State = { kind: 'following' };

/** How the dataset of a source relates to the one at a local position. */
export function relationOfSource(source: DatasetPosition, local: DatasetPosition): Relation {
  return compareServers(factsAt(source), factsAt(local)).relation;
}

export class DurableReplicaGuard {
  private state = FOLLOWING;

  constructor(
    private readonly context: GuardContext,
    private readonly dataset: LocalDataset,
  ) {
    const { server } = context;
    server.closeListeners.push(() => this.enter(FOLLOWING));
    server.config.follow(['min-replicas-to-acknowledge'], () => this.endRefusal());
  }

  get isRefusing(): boolean {
    return this.state.kind === 'refusing';
  }

  /** The link must not connect, because each attempt to synchronize may cost the master a snapshot. */
  get holdsLink(): boolean {
    return this.state.kind === 'saving' || this.state.kind === 'cannot-save';
  }

  get blockage(): Blockage | null {
    return this.state.kind === 'refusing' ? { kind: 'lost-history', reason: this.state.reason } : null;
  }

  /** Judges the master of a member's group that is not durable yet. */
  onReport(master: ServerFacts | null): MasterVerdict {
    if (master?.isLoading === true) return { kind: 'wait' };
    const loss = master?.loaded === 'nothing' ? lossByRestart(master, this.dataset.facts) : null;
    if (loss === null) this.endRefusal();
    else if (!this.isRefusing && !this.holdsLink) {
      this.enter({
        kind: 'refusing',
        reason: `${loss}. This replica keeps its data, and waits for a failover`,
      });
      this.context.onRefused();
    }
    return this.state.kind === 'refusing'
      ? { kind: 'refuse', reason: this.state.reason }
      : { kind: 'follow' };
  }

  endRefusal(): void {
    if (this.isRefusing) this.enter(FOLLOWING);
  }

  onDatasetAccepted(): void {
    if (!this.holdsLink) this.enter(FOLLOWING);
  }

  /** Whether a snapshot from this source may replace the dataset now. If not, the link connects again later. */
  allowsReplacement(source: DatasetPosition): boolean {
    const { persistence, history } = this.context;
    const local = { ...persistence.snapshots.streamPosition(), term: history.term };
    const relation = relationOfSource(source, local);
    return relation === 'contains' || this.secure(relation === 'unknown' ? 'unknown' : 'lost');
  }

  /**
   * Whether a member's cluster node may discard its dataset now to leave its shard. If not, the dataset is being saved.
   * @param isFollowing its master is alive, and so has all of its data
   */
  allowsLeaving(isFollowing: boolean): boolean {
    if (isFollowing) this.enter({ kind: 'secured', changeCount: this.context.server.keyspace.dirty });
    return this.secure('lost');
  }

  private secure(reason: SaveReason): boolean {
    const { server, persistence, history, isDurable } = this.context;
    const { size, dirty: changeCount } = server.keyspace;
    const isGuarded =
      server.ports.administration.policy.isSupervised || (isDurable() && history.term !== undefined);
    const isSecured = this.state.kind === 'secured' && this.state.changeCount === changeCount;
    if (!isGuarded || size === 0 || isSecured) return true;
    if (this.holdsLink) return false;
    this.enter({ kind: 'saving' });
    persistence.rescuedFiles.saveSnapshot(reason, (error) => {
      if (error === null) return this.release({ kind: 'secured', changeCount });
      server.log.warning(`${error}. This server keeps them, and waits.`);
      const timer = server.platform.timers.after(SAVE_RETRY_MS, () => this.release(FOLLOWING));
      this.enter({ kind: 'cannot-save', timer });
    });
    return false;
  }

  private release(state: State): void {
    this.enter(state);
    this.context.server.beginTurn();
    this.context.onIdle();
  }

  private enter(state: State): void {
    if (this.state.kind === 'cannot-save') this.state.timer.cancel();
    this.state = state;
  }
}

function factsAt({ replid, offset = NaN, term }: DatasetPosition): DatasetFacts {
  const histories = historyOf(replid, offset + 1);
  return { histories, writesEnd: histories.at(0) ?? null, slots: null, term };
}
