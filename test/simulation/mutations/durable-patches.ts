/** Patches of durable groups that the mutations of several subjects use. */
import { GroupMachine } from '../../../src/failover/durable/group-machine.js';
import { VoterState } from '../../../src/failover/durable/voter-state.js';
import type { ServerFacts } from '../../../src/failover/durable/server-facts.js';
import { patch, type Patch } from './patch.js';

type Description = ReturnType<VoterState['describe']>;

/** Changes the description that each server gives of itself. */
export function patchAnswer(change: (answer: Description) => Description): Patch[] {
  return patch(
    VoterState,
    'describe',
    (original) =>
      function (this: VoterState, facts) {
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
    VoterState,
    'restore',
    (original) =>
      function (this: VoterState, start, facts) {
        original.call(this, start, facts);
        this.markIntact();
      },
  );
}
