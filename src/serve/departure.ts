/**
 * A member that the others do not list any more, from the end of its parts on.
 *
 * The master takes a vote away only after its server has gone. If the master fails just then, the others may need that vote. So
 * the member has left only when their records are without it, and returns if they have no master before that.
 */
import type { Logger } from '../log/logger.js';
import type { Clock } from '../platform/platform.js';
import { REMOVAL_MS, withSurplusVoters } from './decisions/group-size.js';
import type { Outlook } from './decisions/outlook.js';
import type { Folder } from './folder.js';
import { Lasting } from './keepers/lasting.js';
import type { MemberName } from './member-list.js';
import type { Report } from './report.js';

/** A hand-over leaves the group without a master for less than this time. */
const LEADERLESS_MS = 1000;

export class Departure {
  /** The members of the list for which this member leaves; empty while it stays. */
  successors: readonly MemberName[] = [];
  /** `voter`: the records of the successors may still name this member. `told`: the log says that it has left. */
  private step: 'voter' | 'released' | 'told' = 'voter';
  private readonly lasting: Lasting<'leaderless' | 'working'>;

  constructor(
    clock: Clock,
    private readonly folder: Folder,
    private readonly log: Logger,
  ) {
    this.lasting = new Lasting(clock);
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
    if (this.successors.length === 0) return false;
    const reports = this.successors.flatMap((name) => outlook.reportOf(name) ?? []);
    if (reports.some(({ list }) => list.names.includes(outlook.own.name)))
      return this.end('The others list this member again, so it returns.');
    if (this.step === 'voter' && this.isNeeded(reports))
      return this.end('The others have no master, and this member still has a vote, so it returns.');
    if (this.step === 'voter' && this.isRemoved(reports)) this.release();
    if (this.step === 'released') {
      this.step = 'told';
      this.log.notice(
        'This member has left the group, because the others do not list it. It can be stopped.',
      );
    }
    return true;
  }

  private isNeeded(reports: readonly Report[]): boolean {
    const counting = withSurplusVoters(reports);
    const isLeaderless = counting.length > 0 && counting.every(({ server }) => server?.isLeading !== true);
    return this.lasting.isDue('leaderless', isLeaderless, LEADERLESS_MS);
  }

  private isRemoved(reports: readonly Report[]): boolean {
    const counting = withSurplusVoters(reports);
    const works = counting.some(({ server }) => server?.isLeading === true && server.counts);
    if (this.lasting.isDue('working', works, REMOVAL_MS)) return true;
    return counting.length === 0 && reports.some(({ server }) => server !== null);
  }

  private release(): void {
    this.step = 'released';
    this.folder.save({ wasListed: false, hasLeft: true }, () => undefined);
  }

  private end(reason: string): false {
    this.log.notice(reason);
    this.successors = [];
    return false;
  }
}
