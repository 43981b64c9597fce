/** The backup location of a group of `vedette serve` that is stopped, and its clone. */
import { expect, test } from 'vitest';
import { addressOf, parseMemberName } from '../../../src/member/model/member-list.js';
import { copyDirectory } from '../../simulator/serve/mistakes.js';
import { PASSWORD } from '../../simulator/serve/served-world.js';
import { MemoryBackupLocation } from '../../support/memory-backup-location.js';
import { call, formed, untilReady } from '../../support/served-calls.js';
import { SimulatedBackups, type Named } from '../../support/simulated-backups.js';

const at = (host: string): Named => ({ mode: 'server', seeds: [addressOf(parseMemberName(host), 'server')] });

test('a clone needs --take-over although the original is stopped, which is refused from then on', async () => {
  const world = formed({ members: ['a'] });
  const backups = new SimulatedBackups(world.virtualWorld, new MemoryBackupLocation(), {
    password: PASSWORD,
  });
  call(world, 'a', 'SET', 'key', 'original');
  await backups.backUp(at('a'));
  world.advance(2500);
  copyDirectory(world, 'a', 'x');
  world.start('x', { members: ['x'] });
  world.advance(1000);
  expect(world.adminCommand('x', 'separate')).toBeNull();
  untilReady(world, ['x']);
  world.kill('a');
  await expect(backups.backUp(at('x'))).rejects.toThrow(/is a clone.*--take-over/);
  await backups.backUp(at('x'), null, 'one', true);
  await backups.backUp(at('x'));
  world.start('a');
  untilReady(world, ['a']);
  await expect(backups.backUp(at('a'))).rejects.toMatchObject({ code: 'FOREIGN' });
});
