/** The clock of node:test for scenarios.cjs. Its fake date begins in 1970. */
import { mock } from 'node:test';

export const clock = {
  fake: () => Date.isMock || mock.timers.enable(),
  skip: (ms) => mock.timers.tick(ms),
  set: (ms) => mock.timers.setTime(ms),
  real: () => mock.timers.reset(),
};
