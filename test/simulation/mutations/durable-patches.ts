/** Patches of durable groups that the mutations of several subjects use. */
import { GroupMachine } from '../../../src/failover/durable/group-machine.js';
import { MemberState } from '../../../src/failover/durable/member-state.js';
import type { ServerFacts } from '../../../src/failover/durable/steps.js';
import { patch, type Patch } from './patch.js';

type Description = ReturnType<MemberState['describe']>;

/** Changes the description that each server gives of itself. */
export function patchAnswer(change: (answer: Description) => Description): Patch[] {
  return patch(
    MemberState,
    'describe',
    (original) =>
      function (this: MemberState, facts) {
        return change(original.call(this, facts));
      },
  );
}

/** Changes the facts that each server's state machine decides by. */
export function patchFacts(change: (facts: ServerFacts, machine: GroupMachine) => ServerFacts): Patch[] {
  return patch(
    GroupMachine,
    'step',
    (original) =>
      function (this: GroupMachine, event, nowMs, facts) {
        return original.call(this, event, nowMs, change(facts, this));
      },
  );
}

/** Each server takes its copy for whole after a restart. */
export function takeRecoveringForWhole(): Patch[] {
  return patch(
    MemberState,
    'restore',
    (original) =>
      function (this: MemberState, start, facts) {
        original.call(this, start, facts);
        this.noteWhole();
      },
  );
}
