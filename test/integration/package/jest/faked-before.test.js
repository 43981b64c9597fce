/** @jest-environment jsdom */
const { clockOf } = require('../fake-clock.cjs');
const scenarios = require('../scenarios.cjs');

const clock = clockOf(jest);
clock.fake();
const vedette = require('vedette');

beforeEach(() => void clock.fake());
test.each(Object.keys(scenarios))('%s', (name) => scenarios[name](vedette, clock));
