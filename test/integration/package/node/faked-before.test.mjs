import { beforeEach, test } from 'node:test';
import scenarios from '../scenarios.cjs';
import { clock } from './clock.mjs';

clock.fake();
const vedette = await import('vedette');

beforeEach(() => void clock.fake());
for (const [name, scenario] of Object.entries(scenarios)) test(name, () => scenario(vedette, clock));
