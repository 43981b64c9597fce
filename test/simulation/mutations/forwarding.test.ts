/** Deliberate faults in the forwarding of a migration. ../migration/forwarding/switches.test.ts has the controls. */
import { expect, onTestFinished, test } from 'vitest';
import { Cutover } from '../../../src/operations/migration/cutover.js';
import { ActiveLink } from '../../../src/proxy/links/active-link.js';
import { ReplyDrain } from '../../../src/proxy/links/reply-drain.js';
import { Upstream } from '../../../src/proxy/links/upstream.js';
import type { Rule } from '../migration/forwarding/application.js';
import { missedSwitches, thereAndBack } from '../migration/forwarding/scenarios.js';
import { all, patch, patchPrivate, type Patch } from './patch.js';

const leaveWithoutReplies = (): Patch[] =>
  patch(
    ReplyDrain,
    'step',
    () =>
      function (this: ReplyDrain) {
        this['activeLink'].link.giveUp('the client has left it');
      },
  );

const MUTATIONS: Record<string, [Rule, () => Promise<unknown>, () => Patch[]]> = {
  'a proxy does not wait for the commands in flight': ['no-errors', thereAndBack, leaveWithoutReplies],
  'a proxy sends the commands in flight to the other side too': [
    'each-command-once',
    thereAndBack,
    () =>
      all(
        leaveWithoutReplies(),
        patch(ActiveLink, 'toLostLink', () => () => null),
      ),
  ],
  "a proxy takes the fence's errors for its clients' own": [
    'no-errors',
    missedSwitches,
    () =>
      patch(
        ActiveLink,
        'toLostLink',
        (original) =>
          function (this: ActiveLink, ...args) {
            const lost = original.apply(this, args);
            return lost && { ...lost, migrationRouteCount: null };
          },
      ),
  ],
  'the fence does not stop the reads of a proxy that has missed the cutover': [
    'current-reads',
    missedSwitches,
    () =>
      all(
        patchPrivate(
          Cutover,
          (self) => self['expectNoReads'],
          () => () => undefined,
        ),
        patchPrivate(
          Cutover,
          (self) => self['refreshed'],
          (original) =>
            async function (this: Cutover, ...args) {
              const inventory = await original.apply(this, args);
              return { ...inventory, servers: inventory.servers.map((each) => ({ ...each, users: null })) };
            },
        ),
      ),
  ],
  'a subscriber stays connected without its messages': [
    'every-message',
    thereAndBack,
    () =>
      patch(
        Upstream,
        'abandon',
        (original) =>
          function (this: Upstream, reason) {
            if (!reason.includes('missed messages')) original.call(this, reason);
          },
      ),
  ],
};

test.each(Object.entries(MUTATIONS))('the checker finds a violation if %s', async (_, [rule, run, apply]) => {
  for (const each of apply()) onTestFinished(() => each.remove());
  await expect(run()).rejects.toThrow(new RegExp(`^${rule}:`));
});
