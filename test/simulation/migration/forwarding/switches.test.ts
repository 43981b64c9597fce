import { expect, test } from 'vitest';
import { ForwardedMigration } from './forwarded-migration.js';
import { missedSwitches, thereAndBack } from './scenarios.js';

test('a cutover is one slow reply to an application, and it notices no rollback or abort', async () => {
  const migration = new ForwardedMigration('there and back');
  expect(await thereAndBack(migration)).toBeLessThan(500);
  expect(migration.log.join()).toContain('No application is connected to the source.');
});

test.each([false, true])(
  'a proxy that has missed a switch meets the fence or the gate, and follows (source with sessions: %s)',
  async (hasSessions) => {
    const output = await missedSwitches({ hasSessions });
    for (const side of ['group', 'source'])
      expect(output).toMatch(
        new RegExp(`3 proxies to the ${side}. Warning: .*? have not moved yet.*?does not answer`),
      );
  },
);
