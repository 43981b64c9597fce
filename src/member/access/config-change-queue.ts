/**
 * The leader's member lets one server at a time change users and settings. Otherwise two servers could change one user starting from the
 * same rules, and one change would undo the other. A group's proxy sends all changes to the leader, whose member needs no other member for
 * the turn.
 */
import type { Clock } from '../../base/platform/platform.js';
import type { GroupView } from '../decisions/group-view.js';
import type { MemberName } from '../model/member-list.js';
import { TURN_EXPIRY_MS } from '../timeouts.js';

/** The member that serializes the changes. In a cluster it is the member of the first reachable master, in shard order. */
export function coordinatingMember({ shards }: GroupView): MemberName | undefined {
  return shards.find(({ master }) => master !== null)?.master?.name;
}

/** The members that want to make a change. Each member keeps this queue, so a new leader has it already. */
export class ConfigChangeQueue {
  private readonly requestedAtMs = new Map<MemberName, number>();

  /** @param onChange called when the turn passes to another member */
  constructor(
    private readonly clock: Clock,
    private readonly onChange: () => void,
  ) {}

  get first(): MemberName | undefined {
    return this.requestedAtMs.keys().next().value;
  }

  /** Returns whether the member is first in the queue. An entry expires unless its member repeats the request. */
  update(name: MemberName, wantsTurn: boolean): boolean {
    const { requestedAtMs, first } = this;
    const nowMs = this.clock.monotonicMs();
    if (wantsTurn) requestedAtMs.set(name, nowMs);
    else requestedAtMs.delete(name);
    for (const [other, atMs] of requestedAtMs) if (nowMs - atMs > TURN_EXPIRY_MS) requestedAtMs.delete(other);
    if (this.first !== first) this.onChange();
    return this.hasTurn(name);
  }

  hasTurn(name: MemberName): boolean {
    return this.first === name;
  }
}
