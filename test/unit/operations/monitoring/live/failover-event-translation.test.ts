/** The messages of stock sentinels and the views of stock nodes become the steps that Vedette's members tell. */
import { expect, test } from 'vitest';
import { parseClusterNodes } from '../../../../../src/client/cluster-nodes.js';
import { failoversOf } from '../../../../../src/operations/monitoring/history/failovers.js';
import {
  eventOfMessage,
  eventsBetween,
  stepOf,
} from '../../../../../src/operations/monitoring/live/failover-event-translation.js';

const REPLICA = 'slave b:2 b 2 @ m a 1';

test.each([
  ['+sdown', 'master m a 1', 'suspected', 'a:1', 'the master does not answer'],
  ['+sdown', REPLICA, 'suspected', '', 'b:2 does not answer'],
  ['+promoted-slave', REPLICA, 'promoted', 'a:1', 'b:2 is a master'],
  ['+switch-master', 'm a 1 ::1 2', 'switched', 'a:1', 'announces the master [::1]:2'],
  ['-failover-refused', 'master m a 1 #no quorum', 'held-back', 'a:1', 'does not fail over: no quorum'],
  ['+new-epoch', '7', 'epoch-advanced', '', ''],
])('%s %s', (channel, payload, event, master, text) => {
  expect(stepOf(eventOfMessage(channel, payload), 's:1', 0)).toMatchObject({ event, master, text });
});

const view = (...lines: string[]) =>
  new Map(parseClusterNodes(lines.join('\n')).map((node) => [node.id, node]));
const before = view('A a:1@2 master - 0 0 1 connected 0-9', 'B b:1@2 slave A 0 0 1 connected');

test.each([
  ['master,fail -', 'A: a:1 was replaced by b:1 (epoch 2)'],
  ['slave B', 'A: a:1 was replaced by b:1 in a switchover (epoch 2)'],
  ['master -', 'A: a:1 was replaced by b:1 in a switchover (epoch 2)'],
])(
  'a promotion between two views, which leaves the master as "%s", has an epoch and no duration',
  (role, title) => {
    const after = view(`A a:1@2 ${role} 0 0 1 connected`, 'B b:1@2 master - 0 0 2 connected 0-9');
    const steps = ['c:1', 'd:1'].flatMap((observer, timeMs) =>
      [...eventsBetween(before, after)].map((event) => stepOf(event, observer, timeMs)),
    );
    expect(failoversOf(steps.filter(({ master }) => master !== ''))).toMatchObject([
      { title, totalMs: null, phases: [] },
    ]);
  },
);

test('the views of a node show a failover', () => {
  const failing = view('A a:1@2 master,fail - 0 0 1 connected 0-9', 'B b:1@2 slave A 0 0 1 connected');
  const after = view('A a:1@2 master,fail - 0 0 1 connected', 'B b:1@2 master - 0 0 2 connected 0-9');
  const steps = [...eventsBetween(before, failing), ...eventsBetween(failing, after)].map((sign) =>
    stepOf(sign, 'c:1', 0),
  );
  expect(steps.map(({ event, master, replica }) => `${event} ${master} ${replica}`)).toEqual([
    'suspected a:1 ',
    'confirmed a:1 ',
    'switched a:1 b:1',
  ]);
});
