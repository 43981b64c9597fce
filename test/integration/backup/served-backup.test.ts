/** `vedette serve --backup` with real members. */
import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFinished, test, vi } from 'vitest';
import type { Status } from '../../../src/operations/monitoring/model/status.js';
import { freeMemberPort } from '../../support/ports.js';
import { OUR_CLI } from '../../support/running-server.js';
import { ServedMembers } from '../../support/served-members.ts';

const ALL = [1, 2, 3];

test('one member follows, and another one goes on when it is killed', { timeout: 400_000 }, async () => {
  const group = new ServedMembers(await freeMemberPort());
  onTestFinished(() => group.close(), 120_000);
  const [place, passwords] = [join(group.directory, 'archive'), join(group.directory, 'passwords')];
  writeFileSync(passwords, 'secret\nformer\n');
  for (const number of ALL) group.start(number, ALL, '--backup', place, '--password-file', passwords);
  await group.untilReady(...ALL);
  const page = async (number: number, path: string): Promise<string> => {
    const url = `http://${group.hostOf(number)}:${group.port + 2000}${path}`;
    return (await fetch(url, { headers: { authorization: 'Bearer secret' } })).text();
  };
  const logs = (): string =>
    [...group.members.values()].map(({ log }) => log.match(/^backup .*/gm)).join('\n');
  const untilCurrent = (number: number, nowMs = Date.now()) =>
    vi.waitFor(
      async () => {
        const { backup } = JSON.parse(await page(number, '/status.json')) as Status;
        expect(backup?.newestMs ?? 0, logs()).toBeGreaterThan(nowMs);
      },
      { timeout: 120_000, interval: 500 },
    );
  await untilCurrent(3);
  for (const number of ALL) {
    const server = ['-h', group.hostOf(number), '-p', String(group.port + 10_000), '-a', 'secret'];
    const { stdout } = await promisify(execFile)(OUR_CLI, [...server, 'INFO', 'clients']);
    expect(stdout, 'only this question is an application').toContain('application_clients:1\r');
    expect(stdout, 'the follower is hidden').toContain('connected_clients:1\r');
  }
  expect((await group.run('group', 'rotate-secret', group.nameOf(1))).status).toBe(0);
  await untilCurrent(3, Date.now() + 1000);
  const victim = ALL.find((number) => group.members.get(number)?.log.includes('restore is available')) ?? 0;
  const survivor = victim === 3 ? 2 : 3;
  await group.stop(victim, 'SIGKILL');
  await untilCurrent(survivor, Date.now() + 3000);

  expect(await page(survivor, '/metrics')).toMatch(/^vedette_backup_age_seconds \d/m);
  const { output } = await group.run('status', group.nameOf(survivor));
  expect(output.replace(/\s+/g, ' ')).toContain(`Backup: The latest restore point in ${place} is`);
});
