/** Applies decisions/member-removal.ts, and prevents a member that has left the group from starting its components again. */
import type { Logger } from '../../base/log/logger.js';
import type { ServerProcess } from '../components/server-process.js';
import { decideDeparture, isAwaitedVoter } from '../decisions/member-removal.js';
import type { GroupView } from '../decisions/group-view.js';
import type { MemberDirectory } from '../directory/member-directory.js';
import type { MemberName } from '../model/member-list.js';
import type { MemberCondition } from '../model/status-conditions.js';

export class MemberRemovalController {
  /** The members of the new list, which excludes this member, once this member has stopped its components because of it. */
  successors: readonly MemberName[] = [];
  /** Whether the other members have a list without this member, while its components still run. */
  isUnderWay = false;

  constructor(
    private readonly memberDirectory: MemberDirectory,
    private readonly log: Logger,
  ) {}

  /** Returns true when the member must stop its components and leave. */
  reconcile(groupView: GroupView, server: ServerProcess | null): boolean {
    const { memberDirectory } = this;
    if (!memberDirectory.state.wasListed && groupView.agreementOn(groupView.list) !== null)
      memberDirectory.save({ wasListed: true }, () => undefined);
    const successors = memberDirectory.state.wasListed ? groupView.successors : null;
    this.isUnderWay = successors !== null;
    if (successors === null || memberDirectory.pending !== null) return false;
    const step = decideDeparture(groupView, successors);
    if (step === 'switchover') {
      this.log.notice('Starting a switchover, because the others do not list this member.');
      server?.stop(() => undefined);
    }
    if (step !== 'leave') return false;
    this.successors = successors.map(({ name }) => name);
    memberDirectory.save({ wasListed: false, hasLeft: true }, () => undefined);
    return true;
  }

  /**
   * Updates the stored state of a member that may have left the group. Returns null when it may start its components, and otherwise the
   * conditions to report.
   */
  prepareReturn(groupView: GroupView): MemberCondition[] | null {
    const { memberDirectory } = this;
    if (memberDirectory.state.hasLeft === true && isAwaitedVoter(groupView)) {
      this.log.notice('The group has no master and still counts the vote of this member, so it returns.');
      // `wasListed` lets it leave again.
      memberDirectory.save({ wasListed: true, hasLeft: false }, () => undefined);
      return [];
    }
    if (
      memberDirectory.state.hasLeft === true &&
      !groupView.others.some(({ list }) => list.names.includes(groupView.localMember.name))
    )
      return [
        {
          kind: 'problem',
          text: `${groupView.localMember.name} has left the group.`,
          detail: 'It returns when the others list it again.',
        },
      ];
    // The group may have disabled durable mode while this member was out. The member then adopts the group's size, as a new member does.
    const size = groupView.others.find(({ group }) => group?.size.acknowledgements === 0)?.group?.size;
    // Only an outsider adopts the size, because other departed members may still respond with an outdated one.
    const isOutsider =
      !memberDirectory.state.wasListed &&
      (memberDirectory.state.hasLeft === true || groupView.others.length === 1);
    if (size !== undefined && groupView.group.size.acknowledgements > 0 && isOutsider)
      memberDirectory.save({ group: { ...groupView.group, size } }, () => undefined);
    else if (memberDirectory.state.hasLeft === true)
      memberDirectory.save({ hasLeft: false }, () => undefined);
    else return null;
    return [];
  }

  /** A member that has left the group must not restart its components. */
  blocksStart(groupView: GroupView): boolean {
    if (isAwaitedVoter(groupView)) this.successors = [];
    if (this.isUnderWay && this.successors.length > 0)
      this.log.notice(
        'This member has left the group, because the others do not list it. It can be stopped.',
      );
    this.isUnderWay = false;
    if (
      this.successors.some(
        (name) => groupView.reportOf(name)?.list.names.includes(groupView.localMember.name) === true,
      )
    ) {
      this.successors = [];
      this.log.notice('The others list this member again, so it returns.');
    }
    return this.successors.length > 0;
  }
}
