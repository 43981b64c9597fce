/** Applies decisions/departure.ts, and prevents a member that has left the group from starting its components again. */
import type { Logger } from '../../base/log/logger.js';
import type { ServerProcess } from '../components/server-process.js';
import { decideDeparture } from '../decisions/departure.js';
import type { GroupView } from '../decisions/group-view.js';
import type { Folder } from '../directory/folder.js';
import type { MemberName } from '../model/member-list.js';
import type { Note } from '../model/note-kinds.js';

export class Departure {
  /** The members of the new list, which excludes this member, once this member has stopped its components because of it. */
  successors: readonly MemberName[] = [];
  /** Whether the other members have a list without this member, while its components still run. */
  isUnderWay = false;

  constructor(
    private readonly folder: Folder,
    private readonly log: Logger,
  ) {}

  /** Returns true when the member must stop its components and leave. */
  reconcile(groupView: GroupView, server: ServerProcess | null): boolean {
    const { folder } = this;
    if (!folder.state.wasListed && groupView.agreementOn(groupView.list) !== null)
      folder.save({ wasListed: true }, () => undefined);
    const successors = folder.state.wasListed ? groupView.successors : null;
    this.isUnderWay = successors !== null;
    if (successors === null || folder.pending !== null) return false;
    const step = decideDeparture(groupView, successors);
    if (step === 'hand-over') {
      this.log.notice('Starting a switchover, because the others do not list this member.');
      server?.stop(() => undefined);
    }
    if (step !== 'leave') return false;
    this.successors = successors.map(({ name }) => name);
    folder.save({ wasListed: false, hasLeft: true }, () => undefined);
    return true;
  }

  /**
   * Updates the stored state of a member that may have left the group. Returns null when it may start its components, and otherwise the
   * conditions to report.
   */
  prepareReturn(groupView: GroupView): Note[] | null {
    const { folder } = this;
    if (
      folder.state.hasLeft === true &&
      !groupView.others.some(({ list }) => list.names.includes(groupView.own.name))
    )
      return [
        {
          kind: 'problem',
          text: `${groupView.own.name} has left the group.`,
          detail: 'It returns when the others list it again.',
        },
      ];
    // The group may have disabled durable mode while this member was out. The member then adopts the group's size, as a new member does.
    const size = groupView.others.find(({ group }) => group?.size.acknowledgements === 0)?.group?.size;
    // Only an outsider adopts the size, because other departed members may still respond with an outdated one.
    const isOutsider =
      !folder.state.wasListed && (folder.state.hasLeft === true || groupView.others.length === 1);
    if (size !== undefined && groupView.group.size.acknowledgements > 0 && isOutsider)
      folder.save({ group: { ...groupView.group, size } }, () => undefined);
    else if (folder.state.hasLeft === true) folder.save({ hasLeft: false }, () => undefined);
    else return null;
    return [];
  }

  /** Whether this member has left the group, and so must not restart its components. */
  holdsBack(groupView: GroupView): boolean {
    if (this.isUnderWay && this.successors.length > 0)
      this.log.notice(
        'This member has left the group, because the others do not list it. It can be stopped.',
      );
    this.isUnderWay = false;
    if (
      this.successors.some(
        (name) => groupView.reportOf(name)?.list.names.includes(groupView.own.name) === true,
      )
    ) {
      this.successors = [];
      this.log.notice('The others list this member again, so it returns.');
    }
    return this.successors.length > 0;
  }
}
