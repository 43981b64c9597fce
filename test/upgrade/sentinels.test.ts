/** Sentinels with a password, of this checkout, of the last release and of Redis, in one group. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { builtRelease } from '../support/builds.ts';
import { RealServers } from '../support/real-servers.js';

const PASSWORD = 'sentinels-secret';

test.each([
  ['vedette', 'released'],
  ['vedette', 'vedette'],
  ['vedette', 'stock'],
] as const)('a sentinel of %s and one of %s log in at each other', { timeout: 600_000 }, async (...kinds) => {
  const released = join(await builtRelease(), 'bin', 'vedette-sentinel');
  const servers = new RealServers();
  onTestFinished(() => servers.close());
  const master = await servers.start('vedette');
  const sentinels = [];
  for (const kind of kinds) {
    const address = { host: '127.0.0.1', port: await servers.freePort() };
    const directory = join(servers.directory, String(address.port));
    const file = `${directory}.conf`;
    const configuration = [
      `port ${address.port}`,
      'bind 127.0.0.1',
      `requirepass ${PASSWORD}`,
      `sentinel monitor group 127.0.0.1 ${master.address.port} 2`,
    ];
    writeFileSync(file, configuration.join('\n'));
    const program = kind === 'released' ? { command: [process.execPath, released, file] as const } : {};
    const options = {
      role: 'sentinel',
      address,
      directory,
      configuration,
      password: PASSWORD,
      ...program,
    } as const;
    sentinels.push(await servers.start(kind === 'stock' ? 'stock' : 'vedette', [], options));
  }
  for (const sentinel of sentinels) {
    // Only a sentinel that has logged in can name its connection.
    await expect
      .poll(() => sentinel.call('CLIENT', 'LIST'), { timeout: 30_000 })
      .toMatch(/name=sentinel-\w+-cmd/);
    await expect
      .poll(() => sentinel.call('SENTINEL', 'SENTINELS', 'group'), { timeout: 30_000 })
      .toHaveLength(1);
  }
});
