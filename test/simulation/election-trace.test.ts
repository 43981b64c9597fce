/** The election on the page about replication is the one that the servers hold. */
import { expect, test } from 'vitest';
import { GroupMachine } from '../../src/failover/durable/group-machine.js';
import type { GroupEvent, GroupOutput } from '../../src/failover/durable/state-machine-types.js';
import { codeBlocks } from '../support/documentation.js';
import { Group } from '../support/simulated-group.js';

const ids = new Map<string, string>();

/** The steps of one event that change who may vote or write. */
function stepsOf(group: Group, event: GroupEvent, { persist, actions }: GroupOutput): string[] {
  const nameAt = (host: string): string => group.names.find((name) => group.address(name) === host)!;
  const nameOf = (id: string): string => group.names.find((name) => ids.get(name) === id)!;
  const steps: string[] = [];
  if (event.kind === 'answered' && event.result === 'unreachable')
    steps.push(`cannot reach ${nameAt(event.address.host)}`);
  if (event.kind === 'answered' && typeof event.result !== 'string') {
    const { id, history, isRecovering, promised } = event.result;
    const place = history.offset > 0 ? `data of term ${history.term.number}` : 'no data';
    steps.push(
      `hears ${nameOf(id)}: ${isRecovering ? 'recovering' : 'whole'}, ${place}, promised ${promised.number}`,
    );
  }
  if (persist !== null) {
    const { term, version, away } = persist.record!;
    steps.push(
      `saves promise ${persist.promised.number}, record ${term.number}.${version}, away: ${away.map(nameOf).join() || 'none'}`,
    );
  }
  for (const action of actions) {
    if (action.do === 'ask') {
      const what =
        action.leading !== null
          ? 'announces itself to'
          : action.term.number === 0
            ? 'sends a pre-vote to'
            : `asks for promise ${action.term.number} of`;
      steps.push(`${what} ${nameAt(action.address.host)}`);
    }
    if (action.do === 'append')
      steps.push(`appends record ${action.record.term.number}.${action.record.version}`);
    if (action.do === 'follow') steps.push(`follows ${nameAt(action.master.host)}`);
    if (action.do === 'promote') steps.push('has won');
  }
  return steps;
}

test('the trace in docs/internals/replication.md is that of an election', () => {
  const group = new Group(['a', 'b', 'c'], ['appendonly yes', 'durable-election-timeout 1000']);
  group.untilSafe('a');
  for (const name of group.names) ids.set(name, group.info(name).durable_member);
  group.losePower('c');
  group.advance(5000);
  expect(group.call('a', 'SET', 'key', 'acknowledged')).toBe('OK');
  group.kill('a');
  group.advance(3050);

  const lines: string[] = [];
  const { step } = Object.getOwnPropertyDescriptors(GroupMachine.prototype);
  GroupMachine.prototype.step = function (this: GroupMachine, event, ...rest) {
    const output = step.value!.call(this, event, ...rest);
    const name = group.names.find((each) => ids.get(each) === this.member.id);
    lines.push(...stepsOf(group, event, output).map((text) => `${name} ${text}`));
    return output;
  };
  try {
    group.restart('c');
    group.untilHolds(
      () =>
        group.service('b').replication.group.record?.away.length === 0 &&
        group.service('b').replication.group.limitOffset > 0,
    );
  } finally {
    Object.defineProperty(GroupMachine.prototype, 'step', step);
  }
  expect(group.call('b', 'GET', 'key')).toBe('acknowledged');
  expect(`${lines.join('\n')}\n`).toBe(
    codeBlocks('docs/internals/replication.md').find(({ name }) => name === 'election')?.text,
  );
});
