/** Real members and a sidecar with a wrong clock, a blocked port and a link that loses large packets. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Redis } from 'ioredis';
import { expect, onTestFinished, test } from 'vitest';
import { freeMemberPort } from '../support/ports.js';
import { needs } from '../support/programs.js';
import { ServedMembers } from '../support/served-members.ts';

const ALL = [1, 2, 3];
const SIDECAR = 4;
const PATIENTLY = { timeout: 120_000, interval: 1000 };

test(
  'a group keeps its locks and serves through bad links and a wrong clock, and status names each fault',
  { timeout: 600_000 },
  async () => {
    needs('loopback-addresses');
    const members = new ServedMembers(await freeMemberPort());
    onTestFinished(() => members.close(), 60_000);
    const { port, environment } = members;
    const serverPort = port + 10_000;
    const mtuFile = join(members.directory, 'small-mtu');
    const start = (number: number, fault: Record<string, string>, ...flags: string[]): void => {
      const NODE_OPTIONS = `--import ${new URL('../support/machine-faults.mjs', import.meta.url).href}`;
      members.environment = { NODE_OPTIONS, ...environment, ...fault };
      members.start(number, ALL, ...flags);
      members.environment = environment;
    };
    start(1, { CLOCK_AHEAD_MS: '-600000' });
    for (const number of [2, 3]) start(number, { SMALL_MTU_FILE: mtuFile });
    start(
      SIDECAR,
      { BLOCKED_PORT: String(serverPort) },
      '--proxy-only',
      '--port',
      String(port),
      '--bind',
      members.hostOf(SIDECAR),
    );
    await members.untilReady(...ALL, SIDECAR);
    const client = new Redis({ host: members.hostOf(SIDECAR), port, password: environment.VEDETTE_PASSWORD });
    onTestFinished(() => client.disconnect());
    const status = async (): Promise<string> =>
      (await members.run('status', members.nameOf(2))).output.replaceAll(/\s+/g, ' ');

    await expect
      .poll(status, PATIENTLY)
      .toMatch(/^AT RISK(?=.*has a wrong clock)(?=.*The proxy at \S+ cannot reach)/);
    const value = 'x'.repeat(5_000_000);
    expect(await client.set('lock', value, 'EX', 500)).toBe('OK');

    writeFileSync(mtuFile, `${members.hostOf(1)}:${serverPort}`);
    await expect.poll(() => client.info('replication'), PATIENTLY).toContain(`ip=${members.hostOf(1)},`);
    expect((await client.get('lock')) === value).toBe(true);
    await expect.poll(status, PATIENTLY).toContain('has an unreliable network');
  },
);
