import { expect, test } from 'vitest';
import { GroupKnowledge } from '../../../../src/replication/group/group-knowledge.js';
import { TestServer } from '../../../support/test-server.js';

test('a restarted server answers for its former id, although no record with that id had reached its disk', () => {
  const server = new TestServer();
  const before = new GroupKnowledge(server.server, () => 0);
  before.promise({ number: 1, owner: before.newId() });
  server.advance(1000);
  before.close();

  const after = new GroupKnowledge(server.server, () => 0);
  after.load(0);
  expect(after.memberId).not.toBe(before.memberId);
  expect(after.answer({ isMaster: false, isFollowing: false }).formerId).toBe(before.memberId);
});
