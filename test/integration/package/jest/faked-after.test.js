const vedette = require('vedette');
const { pingWithClients } = require('../clients.cjs');
const { clockOf } = require('../fake-clock.cjs');
const scenarios = require('../scenarios.cjs');

const clock = clockOf(jest);

afterEach(() => void clock.real());
test.each(Object.keys(scenarios))('%s', (name) => scenarios[name](vedette, clock));

test('client libraries work', () => {
  jest.useFakeTimers({ doNotFake: ['nextTick', 'setImmediate'] });
  return pingWithClients(vedette);
});
