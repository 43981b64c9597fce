/**
 * `--refuse-when-cut-off`: a member that is partitioned from its group disconnects and refuses clients, so that they try another address.
 */
import type { Logger } from '../base/log/logger.js';
import type { Proxy } from '../proxy/proxy.js';
import { majorityOf } from '../failover/vote-count.js';
import type { GroupView } from './decisions/group-view.js';
import { ConditionTimer } from './model/condition-timer.js';
import type { ServeError } from './model/errors.js';
import { failuresTo } from './components/proxy.js';
import type { Deadlines } from './model/schedule.js';
import type { Peers } from './peers/peers.js';
import { ELECTION_MS, HEARTBEAT_MS } from './times.js';

export class CutOff {
  private readonly conditions: ConditionTimer<'minority' | 'apart'>;

  /** @param onFailure called if the client port cannot be reopened */
  constructor(
    private readonly deadlines: Deadlines,
    private readonly peers: Pick<Peers, 'answeredAtMs'>,
    private readonly downAfterMs: number,
    private readonly log: Logger,
    private readonly onFailure: (error: ServeError) => void,
  ) {
    this.conditions = new ConditionTimer(deadlines);
  }

  /** Refuses or admits clients. A failover among members that can reach each other closes no connection. */
  reconcile(groupView: GroupView, works: boolean, proxy: Proxy): void {
    const isInMinority = this.conditions.hasHeld(
      'minority',
      !works && !this.hearsMajority(groupView),
      ELECTION_MS,
    );
    // The other members may need the full `--down-after` to notice that they have lost the master too.
    const isApart = this.conditions.hasHeld(
      'apart',
      !works && groupView.own.servers.some((server) => groupView.isApartFromMaster(server)),
      this.downAfterMs + ELECTION_MS,
    );
    if ((isInMinority || isApart) === proxy.isRefusing) return;
    if (proxy.isRefusing) {
      this.log.notice('This member accepts clients again.');
      proxy.admitClients(failuresTo(this.onFailure));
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
  private hearsMajority({ list: { names }, own }: GroupView): boolean {
    const sinceMs = this.deadlines.monotonicMs() - HEARTBEAT_MS;
    const heard = names.filter(
      (name) => name === own.name || (this.peers.answeredAtMs(name) ?? -Infinity) >= sinceMs,
    );
    return names.length <= 2 || heard.length >= majorityOf(names.length);
  }
}
