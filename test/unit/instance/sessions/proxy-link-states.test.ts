/** The replies that a proxy gets on a link to a server that it takes for a working master. */
import { expect, it } from 'vitest';
import { SessionWorld } from '../../../support/session-world.js';

const DURABLE = 'min-replicas-to-acknowledge 1';

it('a replica of a durable group gives no data on a link that is meant for the master', () => {
  const world = new SessionWorld().start('a', null, DURABLE).start('b', 'a', DURABLE);
  const read = (...option: string[]): unknown => {
    const link = world.connect('b');
    expect(link.call('SESSION', 'WATCH', '10.0.0.9:1', 0, ...option)).toBe('OK');
    return link.call('EXISTS', 'key');
  };
  expect(read()).toBe(0);
  expect(JSON.stringify(read('MASTER'))).toContain('NOTLEADING');
});

it('a master whose log fails still tells the outcome of a session', () => {
  const world = new SessionWorld().start('a', null, 'appendonly yes');
  // An empty master first listens for replicas.
  expect(world.call('a', 'DBSIZE')).toBe(0);
  const link = world.connect('a');
  const token = link.open();
  world.virtualWorld.host('a').disk.faults.add({ operation: 'write', code: 'ENOSPC' });
  link.call('INCR', 'n');
  world.advance(200);
  expect(JSON.stringify(world.connect('a').call('INCR', 'n'))).toContain('MISCONF');
  expect(world.outcome('a', token, 0)).toBeInstanceOf(Array);
});
