import { expect, test } from 'vitest';
import { ShardView } from '../../../../src/member/decisions/shard-view.js';
import type { NamedShard } from '../../../../src/member/model/shard-layout.js';
import { parseMemberName } from '../../../../src/member/model/member-list.js';
import type { ServerReport } from '../../../../src/member/model/status-report.js';

const [STAYING, LEAVING] = ['a', 'b'].map((host) => parseMemberName(host));

function leader(name: string, term: number, slots: number): ServerReport {
  const view = { master: null, isLeading: true, isInSync: true, acknowledgements: 1, offset: 0, term };
  return { name, view: { node: { id: name, slots }, ...view } } as ServerReport;
}

test.each([
  [0, STAYING],
  [1, LEAVING],
])('beside a leaving master with %i slots and a later term, the leader is %s', (slots, expected) => {
  const servers = [leader(STAYING, 1, 0), leader(LEAVING, 2, slots)];
  const view = new ShardView([STAYING], servers, null, { leaving: LEAVING } as NamedShard);
  expect(view.leader?.name).toBe(expected);
});
