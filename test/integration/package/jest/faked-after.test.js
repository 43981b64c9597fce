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

test('a mock of performance.now does not stop the timers of a server', async () => {
  jest.spyOn(performance, 'now').mockReturnValue(0);
  const server = await vedette.startServer();
  try {
    expect(await server.call('BLPOP', 'none', 0.01)).toBe(null);
  } finally {
    jest.restoreAllMocks();
    await server.stop();
  }
});
