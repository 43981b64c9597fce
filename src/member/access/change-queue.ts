/**
 * The leader's member lets one server at a time make changes. Otherwise two changes of one user at two servers would begin with the
 * same rules, and one would undo the other. The proxy of a group sends all changes to the leader, whose member then asks no other one.
 */
import type { Clock } from '../../base/platform/platform.js';
import type { GroupView } from '../decisions/group-view.js';
import type { MemberName } from '../model/member-list.js';
import { TURN_EXPIRY_MS } from '../times.js';

/** The member that orders the changes. In a cluster that is the master of the first shard whose master answers. */
export function orderingMember({ shards }: GroupView): MemberName | undefined {
  return shards.find(({ master }) => master !== null)?.master?.name;
}

/** The members that want to make a change. Each member keeps this queue, so a new leader has it already. */
export class ChangeQueue {
  private readonly askedAtMs = new Map<MemberName, number>();

  /** @param onChange the turn has passed to another member */
  constructor(
    private readonly clock: Clock,
    private readonly onChange: () => void,
  ) {}

  get first(): MemberName | undefined {
    return this.askedAtMs.keys().next().value;
  }

  /** Notes whether a member still wants its place, and returns whether it is the first. A silent member loses its place. */
  ask(name: MemberName, wantsTurn: boolean): boolean {
    const { askedAtMs, first } = this;
    const nowMs = this.clock.monotonicMs();
    if (wantsTurn) askedAtMs.set(name, nowMs);
    else askedAtMs.delete(name);
    for (const [other, atMs] of askedAtMs) if (nowMs - atMs > TURN_EXPIRY_MS) askedAtMs.delete(other);
    if (this.first !== first) this.onChange();
    return this.hasTurn(name);
  }

  hasTurn(name: MemberName): boolean {
    return this.first === name;
  }
}
