import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { HardeningScript } from '../../../../../src/operations/monitoring/hardening/hardening-script.js';
import type { Peer } from '../../../../../src/operations/monitoring/model/topology.js';
import { needs } from '../../../../support/programs.js';

test.each([
  ['shows the success', 'echo state:ok', 0, ''],
  ['shows the failure', 'echo state:err', 1, 'has failed'],
  ['never changes', 'echo state:running', 1, 'has not finished in 3 seconds'],
  ['is empty', 'true', 1, 'has not finished'],
  ['fails', 'false', 1, 'cannot be checked'],
])('a wait for an INFO that %s', (_name, reply, status, error) => {
  needs('posix');
  const script = new HardeningScript({ server: 'cli', sentinel: 'cli', withoutLogin: 'cli' }, []);
  const wait = { done: '*state:ok*', failed: '*state:err*', limitSeconds: 3, subject: 'The rewrite' };
  const command = script.waitFor({ address: 'a:1', response: null } as Peer, 'persistence', wait);
  const result = spawnSync('sh', ['-ec', `sleep() { :; }; cli() { ${reply}; }; ${command}`], {
    encoding: 'utf8',
  });
  expect(result).toMatchObject({ status, stderr: expect.stringContaining(error) });
});
