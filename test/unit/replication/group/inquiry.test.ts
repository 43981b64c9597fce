import { expect, it } from 'vitest';
import { NO_TERM } from '../../../../src/failover/durable/term.js';
import { Inquiry } from '../../../../src/replication/group/inquiry.js';
import { SimulatedSentinels } from '../../../../src/simulator/world/simulated-sentinels.js';
import { memberId } from '../../../support/durable-world.js';

it('a late answer to the first question is not taken for a promise', () => {
  const world = new SimulatedSentinels();
  world.startServer('member', null, ['min-replicas-to-acknowledge 1']);
  world.advance(100);
  const { network, timers } = world.processOf('operator');
  const inquiry = new Inquiry({ network, timers, credentials: () => null, sourceAddress: () => '' });
  const addresses = [{ host: world.address('member'), port: 6379 }];
  const term = { number: 7, owner: memberId(1) };
  const seen: unknown[] = [];

  inquiry.ask(addresses, NO_TERM, () => seen.push('the first question'));
  inquiry.ask(addresses, term, () => seen.push(...inquiry.answers.map(({ answer }) => answer.promised)));
  world.until(() => inquiry.isComplete);

  expect(seen).toEqual([term]);
  expect(world.service('member').server.statistics.totalConnectionsReceived).toBe(1);
});
