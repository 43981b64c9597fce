/**
 * A member that the others do not list any more, from the end of its parts on.
 *
 * The master takes a vote away only after its server has gone. If the master fails just then, the others may need that vote. So
 * the member has left only when their records are without it, and returns if they have no master before that.
 */
import type { Logger } from '../../log/logger.js';
import type { Clock } from '../../platform/platform.js';
import { REMOVAL_MS, withSurplusVoters } from '../decisions/group-size.js';
import type { Outlook } from '../decisions/outlook.js';
import type { Folder } from '../folder/folder.js';
import { ConditionTimer } from '../model/condition-timer.js';
import type { MemberName } from '../model/member-list.js';
import type { Report } from '../model/report.js';

/** A hand-over leaves the group without a master for less than this time. */
export const LEADERLESS_MS = 1000;

type Step =
  /** The member runs its parts, or may start them. */
  | 'staying'
  /** The records of the successors may still name the member. */
  | 'voter'
  | 'released'
  /** The log says that the member has left. */
  | 'told';

export class Departure {
  /** The members of the list for which this member has last ended its parts. */
  successors: readonly MemberName[] = [];
  private step: Step = 'staying';
  private readonly conditions: ConditionTimer<'leaderless' | 'working'>;

  constructor(
    clock: Clock,
    private readonly folder: Folder,
    private readonly log: Logger,
  ) {
    this.conditions = new ConditionTimer(clock);
  }

  get isUnderWay(): boolean {
    return this.step === 'voter' || this.step === 'released';
  }

  /** Called before the parts end. */
  begin(successors: readonly Report[]): void {
    this.successors = successors.map(({ name }) => name);
    this.step = 'voter';
    // A group of one goes on without durable mode, so this must outlive a crash during the end of the parts.
    if (withSurplusVoters(successors).length === 0) this.release();
  }

  /** Whether a member without parts must not start them. */
  holdsBack(outlook: Outlook): boolean {
    const reports = this.successors.flatMap((name) => outlook.reportOf(name) ?? []);
    // The others change their secret only after the removal, and give this member no report from then on.
    const isShutOut = this.successors.some((name) => outlook.contacts.get(name)?.kind === 'removed');
    if (reports.some(({ list }) => list.names.includes(outlook.own.name))) {
      this.successors = [];
      this.stay('The others list this member again, so it returns.');
    } else if (this.step !== 'told' && isShutOut) this.release();
    else if (this.step === 'voter') this.awaitRemoval(reports, outlook);
    if (this.step === 'released') {
      this.step = 'told';
      this.log.notice(
        'This member has left the group, because the others do not list it. It can be stopped.',
      );
    }
    return this.step !== 'staying';
  }

  private awaitRemoval(reports: readonly Report[], outlook: Outlook): void {
    const counting = withSurplusVoters(reports);
    if (counting.length === 0 && reports.some(({ server }) => server !== null)) return this.release();
    // The master may be another member that leaves.
    const masters = counting.flatMap(({ name, server }) => outlook.reportOf(server?.master ?? name) ?? []);
    const leaders = masters.filter(({ server }) => server?.isLeading === true);
    const works = leaders.some((leader) => reports.includes(leader) && leader.server?.counts === true);
    if (this.conditions.isDue('working', works, REMOVAL_MS)) this.release();
    if (this.conditions.isDue('leaderless', counting.length > 0 && leaders.length === 0, LEADERLESS_MS))
      this.stay('The others have no master, and this member still has a vote, so it returns.');
  }

  private release(): void {
    this.step = 'released';
    this.folder.save({ wasListed: false, hasLeft: true }, () => undefined);
  }

  private stay(reason: string): void {
    if (this.step !== 'staying') this.log.notice(reason);
    this.step = 'staying';
  }
}
