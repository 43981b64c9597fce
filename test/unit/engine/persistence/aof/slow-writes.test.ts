/** Writes that are short in the log, and take long. */
import { expect, test } from 'vitest';
import { VirtualWorld } from '../../../../../src/base/platform/virtual/index.js';
import { makeIncrementsSlow } from '../../../../support/slow-writes.js';
import { LoggedServer } from '../../../../support/logged-server.js';
import { ReplicationWorld } from '../../../../support/replication-world.js';

test('each eight seconds of slow writes bring a rewrite at the master and at its replica', () => {
  makeIncrementsSlow();
  const world = new ReplicationWorld();
  const [master, replica] = ['master', 'replica'].map((name) =>
    world.start(name, { appendonly: 'yes' }).load(),
  );
  world.follow(replica, master);
  const client = master.connect();
  const rewritesAfter = (seconds: number): number[] => {
    for (let i = 0; i < seconds; i++) {
      master.send(client, 'INCRBY', 'counter', 1000);
      world.advance(3000);
    }
    return [master, replica].map(({ server }) => server.persistenceStatus.aofRewrites);
  };
  expect([7, 2, 7, 2].map(rewritesAfter).join(' ')).toBe('0,0 1,1 1,1 2,2');
  master.configure('auto-aof-rewrite-percentage', '0');
  expect(rewritesAfter(9)).toEqual([2, 3]);
});

test('a slow replay tells its progress, and is followed by a rewrite', () => {
  const world = new VirtualWorld({ seed: 1 });
  const first = LoggedServer.started(world);
  first.call('SET', 'quick', 'x'.repeat(100_000));
  for (let i = 0; i < 300; i++) first.call('INCRBY', 'counter', 100);
  first.process.kill();
  makeIncrementsSlow();
  const second = new LoggedServer(world);
  second.persistence.loadAtStart((problem) => expect(problem).toBeNull());
  world.advance(15_500);
  expect(second.info('loading_eta_seconds')).toBe('15');
  expect(second.logged.at(-1)).toMatch(/^Loading the dataset: 9\d%, about 1\d s left$/);
  world.advance(16_000);
  expect([second.call('GET', 'counter'), second.info('aof_rewrites')]).toEqual(['30000', '1']);
});
