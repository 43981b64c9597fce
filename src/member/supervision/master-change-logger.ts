/** Logs the changes of the master of one server's group or shard, and warns of an outage. */
import type { ComponentContext } from '../components/server-process.js';
import type { LocalGroupView } from '../decisions/local-group-view.js';
import { shardName } from '../model/shard-layout.js';
import type { MemberName } from '../model/member-list.js';
import { reasonIn } from '../model/status-conditions.js';
import { FAILOVER_MARGIN_MS, WARNING_DELAY_MS } from '../timeouts.js';

export class MasterChangeLogger {
  private master: MemberName | null = null;
  private outageSinceMs: number | null = null;
  private hasWarnedOfOutage = false;

  constructor(private readonly context: ComponentContext) {}

  reconcile({ localServer, shard }: LocalGroupView): void {
    if (shard.members.length === 0) return;
    const { settings, schedule, log } = this.context;
    const subject = localServer.shard
      ? shardName(localServer.shard)
      : settings.list.isCluster
        ? 'this shard'
        : 'the group';
    const nowMs = schedule.monotonicMs();
    const master = shard.isWritable && shard.leader !== null ? shard.leader.name : null;
    if (master !== null) {
      if (master !== this.master || this.hasWarnedOfOutage) {
        const former = this.master === null || this.master === master ? '' : `, replacing ${this.master}`;
        log.notice(`The master of ${subject} is ${master}${former}.`);
      }
      [this.master, this.outageSinceMs, this.hasWarnedOfOutage] = [master, null, false];
      return;
    }
    const limitMs = this.master === null ? WARNING_DELAY_MS : settings.downAfterMs + FAILOVER_MARGIN_MS;
    if (this.hasWarnedOfOutage || nowMs - (this.outageSinceMs ??= nowMs) < limitMs) return;
    this.hasWarnedOfOutage = true;
    const sentences = [
      `This member cannot find a writable master of ${subject}.`,
      ...(localServer.typedNotes ?? []).map(reasonIn),
      `\`vedette status ${localServer.name}\` shows the next step.`,
    ];
    log.warning(sentences.filter((sentence) => sentence !== '').join(' '));
  }
}
