/** A member of 0.3.0 sends no ledger position in its requests, and no `hasObserverUser` in its reports. */
import { expect, test } from 'vitest';
import { Member } from '../../../src/member/member.js';
import { statusAt } from '../../simulation/verdict/served-experiment.js';
import { addressOf } from '../../../src/member/model/member-list.js';
import { connect, formed } from '../../support/served-calls.js';

const WAY = 'Upgrade the whole group one release at a time, or stop all';

test('the request of a member of 0.3.0 is refused, and that of its tools gets to the password', () => {
  const world = formed();
  const sender = { name: world.machine('c').member!.report.name, stamp: '' };
  const request = { groupToken: null, passwordTokens: [], wantsSecret: true, sender, order: null };
  const ask = (sent: object) =>
    connect(world, 'a', addressOf(sender.name, 'peers').port)('MEMBER', JSON.stringify(sent));
  expect([ask(request), ask({ ...request, sender: null })]).toEqual(['OLDRELEASE', 'WRONGPASS']);
});

test('the members and `status` name a member of 0.3.0', async () => {
  const world = formed();
  const old = world.machine('c').member!;
  Object.defineProperty(old, 'report', {
    get: () => ({ ...Reflect.get(Member.prototype, 'report', old), hasObserverUser: undefined }),
  });
  world.advance(5000);
  expect(world.machine('a').member!.report.notes.join()).toMatch(new RegExp(`c:6379 is refused: .*${WAY}`));
  expect(JSON.stringify((await statusAt(world, 'a')).causes)).toContain(WAY);
});
