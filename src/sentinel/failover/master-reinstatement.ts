/**
 * Makes the monitored server the master again when it has become a replica, as after a switchover that the sentinels have missed.
 *
 * When a whole group stops, the master may switch over while no majority of sentinels runs. It then restarts as a replica. If its
 * successor stays down, a failover would promote another replica, which may have stopped earlier and lack writes.
 *
 * The members of a durable group prevent that loss themselves. There it is needed only if no other replica can take over.
 */
import { ReplyError } from '../../client/reply.js';
import type { Epoch } from '../../failover/epoch.js';
import { HELLO_CHANNEL } from '../../engine/server/hello-channel.js';
import { NO_DISCLOSURE } from '../configuration/persistent-state.js';
import { GROUP_CHANGED } from '../hello-message.js';
import type { MonitoredMaster } from '../instances/master.js';
import type { Sentinel } from '../sentinel.js';
import { isOnlyCandidate } from './group-facts.js';
import { saveRole } from './role-commands.js';

/** The leader of the failover stays in charge for this time, in which all sentinels read the new role. */
const SETTLING_MS = 1000;

export type ReinstatementContext = Pick<
  Sentinel,
  'hellos' | 'historyChecks' | 'isWatched' | 'log' | 'nowMs' | 'platform' | 'reports' | 'store'
>;

export class Reinstatement {
  /**
   * For a server that is still a replica after an attempt: since when it has had that role. In a non-durable group it gets no second
   * attempt.
   */
  readonly #failed = new WeakMap<MonitoredMaster, number>();

  constructor(private readonly sentinel: ReinstatementContext) {}

  isDue(master: MonitoredMaster): boolean {
    const nowMs = this.sentinel.nowMs();
    if (master.isDurable) return isOnlyCandidate(master, nowMs);
    if (!this.sentinel.historyChecks.mayReinstate(master)) return false;
    return this.#failed.get(master) !== master.reportedRoleSinceMs && master.isBestReplica(nowMs);
  }

  /** @param done not called if another configuration has come meanwhile */
  begin(master: MonitoredMaster, epoch: Epoch, done: (isMaster: boolean) => void): void {
    const { log, platform, store } = this.sentinel;
    const isCurrent = (): boolean =>
      this.sentinel.isWatched(master) && master.configEpoch === epoch && master.leadership === null;
    const reason = master.isDurable
      ? 'is a replica, and no other server can take over'
      : 'follows a server that is down, and has the most data';
    log.warning(`${master.name}: the monitored server ${reason}. It becomes the master again.`);
    // A sentinel that is down may have adopted the successor. Its configuration must lose against this one.
    master.configEpoch = epoch;
    store.save((isSaved) => {
      if (!isCurrent()) return;
      if (isSaved) this.#reinstate(master);
      platform.timers.after(SETTLING_MS, () => {
        if (!isCurrent()) return;
        const isMaster = master.reportedRole === 'master';
        if (!isMaster) this.#failed.set(master, master.reportedRoleSinceMs);
        done(isMaster);
      });
    });
  }

  /** Promotes the monitored server. Its clients stay connected, because the address of the master is the same. */
  #reinstate(master: MonitoredMaster): void {
    const { hellos, log, reports } = this.sentinel;
    master.send('SLAVEOF', ['NO', 'ONE'], NO_DISCLOSURE, (reply) => {
      if (reply instanceof ReplyError)
        log.warning(`${master.name} refuses to become the master: ${reply.message}`);
    });
    reports.requestInfo(master);
    master.send('PUBLISH', [HELLO_CHANNEL, GROUP_CHANGED], NO_DISCLOSURE, null);
    saveRole(master);
    hellos.sendNow(master);
  }
}
