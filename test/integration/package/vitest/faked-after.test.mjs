import * as vedette from 'vedette';
import { afterEach, expect, test, vi } from 'vitest';
import { pingWithClients } from '../clients.cjs';
import { clockOf } from '../fake-clock.cjs';
import scenarios from '../scenarios.cjs';

const clock = clockOf(vi);

afterEach(() => void clock.real());
test.each(Object.keys(scenarios))('%s', (name) => scenarios[name](vedette, clock));

test('client libraries work', () => {
  vi.useFakeTimers({ toFake: ['Date'] });
  return pingWithClients(vedette);
});

test('a start is refused if sockets cannot work', async () => {
  vi.useFakeTimers({ toFake: ['nextTick'] });
  await expect(vedette.startServer()).rejects.toThrow('need the real process.nextTick');
});
