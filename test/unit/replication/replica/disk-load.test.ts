import { expect, test } from 'vitest';
import { SentinelWorld } from '../../../support/sentinel-world.js';

test('a replica with an AOF and save points has a current snapshot file after a full resynchronization', () => {
  const world = new SentinelWorld();
  world.startServer('master', null);
  world.advance(100);
  world.call('master', 'SET', 'greeting', 'hello');
  world.startServer('replica', 'master', ['appendonly yes', 'save 3600 1']);
  world.advance(3000);
  expect(world.member('replica').fileText('/replica/dump.rdb')).toContain('greeting');
});
