import { expect, it } from 'vitest';
import type { Platform } from '../../../../src/base/platform/platform.js';
import { defaultLimitMs } from '../../../../src/apps/topologies/wait.js';

const limitWith = (text: string | undefined): number =>
  defaultLimitMs({ processes: { environment: { VEDETTE_WAIT_LIMIT_MS: text } } } as unknown as Platform);

it('the environment sets the limit of waits', () => {
  expect([undefined, '', '90000'].map(limitWith)).toEqual([30_000, 30_000, 90_000]);
  expect(() => limitWith('1m')).toThrow("VEDETTE_WAIT_LIMIT_MS must be a number of milliseconds, not '1m'");
});
