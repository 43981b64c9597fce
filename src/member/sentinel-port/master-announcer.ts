/**
 * Tracks the master and the epoch that a member announces (decisions/master-announcement.ts), and saves them with the external replicas in
 * `member/sentinel.conf`.
 */
import { infoFields } from '../../client/info.js';
import { parseTerm } from '../../failover/durable/term.js';
import { systemErrorText } from '../../base/platform/system-errors.js';
import { majorityOf } from '../../failover/voting/vote-count.js';
import {
  announcementAbove,
  announcementsIn,
  isSameAnnouncement,
  newestOf,
  nextAnnouncement,
} from '../decisions/master-announcement.js';
import type { GroupView } from '../decisions/group-view.js';
import {
  EXTERNAL_REPLICA,
  externalReplicaLine,
  savedAnnouncement,
  savedExternalReplicas,
} from '../directory/saved-configuration.js';
import { addressOf, type MemberName } from '../model/member-list.js';
import type { Announcement, KnownReplica } from '../model/status-report.js';
import { MASTER_NAME } from '../../base/resp/well-known-names.js';
import { checkLeadership } from '../components/leadership-check.js';
import { connectAs, type SentinelPortContext } from './context.js';

export class MasterAnnouncer {
  /** The reply to SENTINEL MYID. */
  readonly id: string;
  current: Announcement;
  externalReplicas: readonly KnownReplica[];
  private savedReplicaLines = '';
  private saved: Announcement | null = null;
  private proven: Announcement | null = null;
  private isProving = false;
  /** The callbacks of the next write, which follows the one in progress; null while no write is in progress. */
  private nextWrite: ((isSaved: boolean) => void)[] | null = null;
  /**
   * The `known-` lines of a former sentinel. They are preserved until `member.json` has a member list, because admission uses them to
   * detect a copied directory.
   */
  private readonly knownLines: readonly string[];

  /** @param lines the lines of the saved `member/sentinel.conf` */
  constructor(
    private readonly context: SentinelPortContext,
    groupView: GroupView,
    lines: readonly (readonly string[])[],
  ) {
    const first = { master: groupView.group.founder, epoch: 0, term: 0 };
    const { master, epoch, term } =
      savedAnnouncement(lines) ?? newestOf(first, announcementsIn(groupView.others));
    this.current = { master, epoch, term };
    this.id = lines.find(([, option]) => option === 'myid')?.[2] ?? groupView.localMember.id;
    this.externalReplicas = savedExternalReplicas(lines);
    this.knownLines = lines
      .filter(([, option]) => option.startsWith('known-') && option !== EXTERNAL_REPLICA)
      .map((words) => words.join(' '));
  }

  get isSaved(): boolean {
    return this.saved === this.current;
  }

  follow(groupView: GroupView): void {
    const latest = this.proven === null ? this.current : newestOf(this.proven, [this.current]);
    this.proven = null;
    const others = announcementsIn(groupView.others);
    const { leader } = groupView.shards[0];
    const next = nextAnnouncement(latest, others, leader);
    if (!isSameAnnouncement(next, this.current)) this.current = next;
    const known = [next, ...others];
    if (leader !== null && !isSameAnnouncement(announcementAbove(known, leader), next))
      this.prove(leader.name, known);
    // The announcement takes effect before it is saved, because after a restart the servers and peers report the same master.
    if (!this.isSaved && this.nextWrite === null) this.write([]);
  }

  remember(replicas: readonly KnownReplica[]): void {
    this.externalReplicas = replicas;
    if (replicas.map(externalReplicaLine).join() !== this.savedReplicaLines && this.nextWrite === null)
      this.write([]);
  }

  save(callback: (isSaved: boolean) => void): void {
    if (this.nextWrite === null) this.write([callback]);
    else this.nextWrite.push(callback);
  }

  /**
   * Runs a leadership check before announcing a master with a higher epoch. The check is later than all `known` announcements, so none of
   * them can name a successor of this master.
   */
  private prove(master: MemberName, known: readonly Announcement[]): void {
    if (this.isProving) return;
    this.isProving = true;
    const { current } = this;
    const connection = connectAs(this.context, 'member', addressOf(master, 'server'));
    let term = 0;
    connection.ask(['INFO', 'replication'], (_error, reply) => {
      term = parseTerm(infoFields(reply).get('durable_history_term'))?.number ?? 0;
    });
    checkLeadership(connection, (leads) => {
      connection.close();
      this.isProving = false;
      const proven = announcementAbove(known, { name: master, term });
      if (!leads || this.current !== current || isSameAnnouncement(proven, current)) return;
      this.proven = proven;
      this.context.onChange();
    });
  }

  private write(callbacks: readonly ((isSaved: boolean) => void)[]): void {
    const { current, context } = this;
    const { memberDirectory, settings, log } = context;
    const { host, port } = addressOf(current.master, 'server');
    const replicaLines = this.externalReplicas.map(externalReplicaLine);
    const lines = [
      `sentinel myid ${this.id}`,
      `sentinel monitor ${MASTER_NAME} ${host} ${port} ${majorityOf(settings.list.names.length)}`,
      `sentinel config-epoch ${MASTER_NAME} ${current.epoch}`,
      `sentinel current-epoch ${current.epoch}`,
      ...(current.term === undefined ? [] : [`sentinel term ${MASTER_NAME} ${current.term}`]),
      ...(memberDirectory.state.names === undefined ? this.knownLines : []),
      ...replicaLines,
    ];
    const waiting = (this.nextWrite = []);
    memberDirectory.writeConfig('sentinel', lines, (error) => {
      this.nextWrite = null;
      if (error === null) {
        this.saved = current;
        this.savedReplicaLines = replicaLines.join();
      } else {
        // The member warns of a failing disk by itself, and its next reconciliation tries again.
        log.verbose(`Cannot write ${memberDirectory.configPath('sentinel')}: ${systemErrorText(error)}`);
      }
      if (waiting.length > 0) this.write(waiting);
      for (const callback of callbacks) callback(error === null);
    });
  }
}
