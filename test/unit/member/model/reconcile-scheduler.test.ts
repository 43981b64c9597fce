/** When a member reconciles. */
import { expect, test } from 'vitest';
import { VirtualWorld } from '../../../../src/base/platform/virtual/index.js';
import { ReconcileScheduler } from '../../../../src/member/model/reconcile-scheduler.js';
import { call, formed } from '../../../support/served-calls.js';

test('an event postpones the resync, but no deadline', () => {
  const world = new VirtualWorld();
  const process = world.createProcess('member');
  const startMs = process.clock.monotonicMs();
  const runsMs: number[] = [];
  const schedule = new ReconcileScheduler(process, () =>
    runsMs.push(Math.round(schedule.monotonicMs() - startMs)),
  );
  for (const atMs of [0, 800]) process.timers.after(atMs, schedule.onEvent);
  process.timers.after(100, () => schedule.wakeAt(startMs + 900));
  world.advance(2500);
  expect(runsMs.map((ms) => Math.round(ms / 100))).toEqual([0, 8, 9, 19]);
});

test('data that grow far below the memory limit do not change the report', () => {
  const world = formed();
  call(world, 'a', 'CONFIG', 'SET', 'maxmemory', '4gb');
  const sizes = Array.from({ length: 4 }, (_, count) => {
    call(world, 'a', 'SET', `key${count}`, 'v'.repeat(300_000));
    world.advance(2000);
    return world.machine('a').member?.report.servers[0].usedBytes;
  });
  expect(sizes).toEqual(sizes.map(() => 64 * 1024 ** 2));
});
