/** The order of work when many instances are due together. */
import { expect, it } from 'vitest';
import { VirtualWorld } from '../../../src/base/platform/virtual/index.js';
import { InstanceScheduler } from '../../../src/sentinel/instance-scheduler.js';
import type { Instance } from '../../../src/sentinel/instances/instance.js';

it('urgent work does not wait behind routine work, and all routine work is done', () => {
  const world = new VirtualWorld();
  const process = world.createProcess('sentinel');
  const dueMs = process.clock.monotonicMs() + 10;
  const instances = Array.from({ length: 200 }, () => ({}) as Instance);
  const urgent = instances[199];
  const done: Instance[] = [];
  const scheduler = new InstanceScheduler<Instance>(
    process,
    (instance) => {
      if (process.clock.monotonicMs() >= dueMs) done.push(instance);
    },
    (instance) => (done.includes(instance) ? null : dueMs),
    (instance) => (instance === urgent ? dueMs : null),
  );
  for (const instance of instances) scheduler.add(instance);
  world.advance(20);
  expect(new Set(done).size).toBe(200);
  expect(done.indexOf(urgent)).toBeLessThan(10);
});
