import { afterEach, mock, test } from 'node:test';
import * as vedette from 'vedette';
import { pingWithClients } from '../clients.cjs';
import scenarios from '../scenarios.cjs';
import { clock } from './clock.mjs';

afterEach(() => clock.real());
for (const [name, scenario] of Object.entries(scenarios)) test(name, () => scenario(vedette, clock));

test('client libraries work', () => {
  mock.timers.enable({ apis: ['Date'] });
  return pingWithClients(vedette);
});
