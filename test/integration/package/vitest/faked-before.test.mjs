import { beforeEach, test, vi } from 'vitest';
import { clockOf } from '../fake-clock.cjs';
import scenarios from '../scenarios.cjs';

const clock = clockOf(vi);
clock.fake();
const vedette = await import('vedette');

beforeEach(() => void clock.fake());
test.each(Object.keys(scenarios))('%s', (name) => scenarios[name](vedette, clock));
