/**
 * The last resort of an operator: more servers have lost their data than their group survives, so it never finds a master by
 * itself. The operator waits, then chooses the server with the most data and accepts that the rest is lost.
 */
import { hasOrHadId } from '../../../src/failover/durable/voter-status.js';
import { membershipsOf, type GroupMember } from '../../../src/failover/durable/membership-record.js';
import { votesNeeded, hasFormed, isFormed, membersNeeded } from '../../../src/failover/durable/quorum.js';
import { compareHistories } from '../../../src/failover/durable/history-position.js';
import { compareTerms, NO_TERM } from '../../../src/failover/durable/term.js';
import type { DataService } from '../../../src/instance/launch/data-server.js';
import type { Durability } from '../plan/plan.js';
import type { SimulatedMember } from '../world/simulated-member.js';
import { MASTER_NAME } from '../world/simulated-sentinels.js';
import { isLeading } from './leadership.js';
import type { Scene } from './scene.js';
import { areAllMembersBack } from './self-recovery.js';

/** The number of repair rounds in which the group may still recover by itself. */
const REPAIRS_BEFORE_ACCEPTING = 4;

interface RunningServer {
  readonly member: SimulatedMember;
  readonly service: DataService;
}

export class LossAcceptance {
  private repairs = 0;

  constructor(private readonly durability: Durability | undefined) {}

  /**
   * Called at each repair, with the servers of one group. Returns the name of the server that is to become master; null as long as
   * the group may recover by itself.
   */
  choose(scene: Scene, members: readonly SimulatedMember[]): string | null {
    if (this.durability === undefined) return null;
    const running = members.flatMap((member): RunningServer[] => {
      const service = member.dataService;
      return service?.replication.group.isEnabled === true ? [{ member, service }] : [];
    });
    // A server without the mode gives up its vote. If another one fails meanwhile, too few voters can be left.
    const lacksVoters =
      !scene.mode.wasAlwaysGuaranteed && !running.some((each) => hasVoters(scene, each, running));
    const isExceeded = this.durability.exceedsPromise || scene.losses?.isToleranceExceeded === true;
    if (!(isExceeded || lacksVoters) || ++this.repairs <= REPAIRS_BEFORE_ACCEPTING) return null;
    if (areAllMembersBack(scene, members)) return null;
    if (running.length === 0 || running.some(({ service }) => isLeading(service))) return null;
    const { name } = running.reduce((a, b) => (compareData(b, a) > 0 ? b : a)).member;
    scene.lossWindows.add('accept-loss');
    scene.emit('repaired', 'accept-loss', name);
    return name;
  }

  /**
   * No server has the mode, and the sentinels promote none, because they have last seen their master in durable mode.
   * @param master the server that they name, which is a replica or is gone
   */
  isStuckWithoutMode({ world, dataServers, mode }: Scene, master: string): boolean {
    if (this.durability === undefined || mode.wasAlwaysGuaranteed) return false;
    const isGone = !dataServers.some(({ member }) => member.name === master);
    const isStuck = dataServers.every(
      ({ service: { replication } }) => !replication.group.isEnabled && (isGone || !replication.isMaster),
    );
    const isHeldDurable = world.members.some(
      ({ sentinelService }) => sentinelService?.sentinel.masters.get(MASTER_NAME)?.isDurable === true,
    );
    return isStuck && isHeldDurable && ++this.repairs > REPAIRS_BEFORE_ACCEPTING;
  }
}

/**
 * Whether the server is a member of a formed group that can go on: enough of its voters run to elect a master, and enough to
 * acknowledge, together with the servers that have taken the addresses of lost ones. During a change that holds for both sets of members.
 */
function hasVoters({ world }: Scene, { service }: RunningServer, running: readonly RunningServer[]): boolean {
  const { isMember, record } = service.replication.group.status();
  if (!isMember || record === null || !hasFormed(record)) return false;
  const statuses = running.map((each) => each.service.replication.group.introduction);
  const votes = ({ id }: GroupMember): boolean =>
    statuses.some((status) => status.record?.group === record.group && hasOrHadId(status, id));
  const hasSuccessor = ({ host, local }: GroupMember): boolean =>
    running.some(({ member }) => member.name === world.nameOf(local?.host ?? host));
  return membershipsOf(record).every(
    (membership) =>
      membership.members.filter(votes).length >= votesNeeded(membership) &&
      (!isFormed(membership) ||
        membership.members.filter((each) => votes(each) || hasSuccessor(each)).length >=
          membersNeeded(membership)),
  );
}

/** Servers that do not know how much of the stream they have restored are compared by the last record that they knew. */
function compareData({ service: a }: RunningServer, { service: b }: RunningServer): number {
  const [first, second] = [a.replication.group.introduction, b.replication.group.introduction];
  return (
    compareHistories(first.history, second.history) ||
    compareTerms(first.record?.term ?? NO_TERM, second.record?.term ?? NO_TERM)
  );
}
