/**
 * `--refuse-when-cut-off`: a member that is partitioned from its group disconnects and refuses clients, so that they try another address.
 */
import type { Logger } from '../base/log/logger.js';
import type { Proxy } from '../proxy/proxy.js';
import { majorityOf } from '../failover/voting/vote-count.js';
import type { GroupView } from './decisions/group-view.js';
import { StatusConditionTimer } from './model/status-condition-timer.js';
import type { ServeError } from './model/errors.js';
import { listenErrorHandler } from './components/proxy.js';
import type { Deadlines } from './model/reconcile-scheduler.js';
import type { Peers } from './peers/peers.js';
import { ELECTION_MS, HEARTBEAT_MS } from './timeouts.js';

export class PartitionGuard {
  private readonly conditionTimer: StatusConditionTimer<'minority' | 'apart'>;

  /** @param onFailure called if the client port cannot be reopened */
  constructor(
    private readonly deadlines: Deadlines,
    private readonly peers: Pick<Peers, 'lastResponseAtMs'>,
    private readonly downAfterMs: number,
    private readonly log: Logger,
    private readonly onFailure: (error: ServeError) => void,
  ) {
    this.conditionTimer = new StatusConditionTimer(deadlines);
  }

  /** A failover among members that can reach each other closes no connection. */
  reconcile(groupView: GroupView, isServing: boolean, proxy: Proxy): void {
    const isInMinority = this.conditionTimer.hasHeld(
      'minority',
      !isServing && !this.hearsMajority(groupView),
      ELECTION_MS,
    );
    // The other members may need the full `--down-after` to notice that they have lost the master too.
    const isCutOffFromMaster = this.conditionTimer.hasHeld(
      'apart',
      !isServing && groupView.localMember.servers.some((server) => groupView.isCutOffFromMaster(server)),
      this.downAfterMs + ELECTION_MS,
    );
    if ((isInMinority || isCutOffFromMaster) === proxy.isRefusing) return;
    if (proxy.isRefusing) {
      this.log.notice('This member accepts clients again.');
      proxy.admitClients(listenErrorHandler(this.onFailure));
    } else {
      const others = isInMinority ? 'most members' : 'the master';
      this.log.warning(
        `This member is cut off from ${others}. It is closing its client connections and refusing new ones.`,
      );
      proxy.refuseClients();
    }
  }

  /**
   * Whether a majority has responded within the last heartbeat interval, which shows a partition long before a member is declared absent.
   * Always true in a group of two, because its clients have no better member to go to.
   */
  private hearsMajority({ list: { names }, localMember }: GroupView): boolean {
    const sinceMs = this.deadlines.monotonicMs() - HEARTBEAT_MS;
    const reachable = names.filter(
      (name) => name === localMember.name || (this.peers.lastResponseAtMs(name) ?? -Infinity) >= sinceMs,
    );
    return names.length <= 2 || reachable.length >= majorityOf(names.length);
  }
}
