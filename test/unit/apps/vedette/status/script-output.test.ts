import { expect, test } from 'vitest';
import { executablePath } from '../../../../../src/apps/topologies/programs.js';
import { withoutNpx } from '../../../../../src/apps/vedette/status/script-output.js';

test('a script names the installed vedette-cli, so that npx never downloads a package', () => {
  expect(withoutNpx(['npx', 'vedette-cli', '--tls'])).toEqual([executablePath('vedette-cli'), '--tls']);
  expect(withoutNpx(['vedette-cli', '--tls'])).toEqual(['vedette-cli', '--tls']);
});
