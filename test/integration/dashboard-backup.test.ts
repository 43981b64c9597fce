/** The state of the backup of real members, on the dashboard and in the exit status. */
import { mkdirSync, rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import type { Status } from '../../src/operations/monitoring/model/status.js';
import { newPage, untilHeadline } from '../support/dashboard.js';
import { BUCKET, Minio } from '../support/minio.js';
import { WAIT } from '../support/monitoring.js';
import { freeMemberPort } from '../support/ports.js';
import { needs } from '../support/programs.js';
import { ServedMembers } from '../support/served-members.ts';

const ALL = [1, 2, 3];
const LIMIT = { timeout: 300_000 };
/** A follower that fails is restarted with a growing delay. */
const LONG_WAIT = { ...WAIT, timeout: 120_000 };

async function members(): Promise<ServedMembers> {
  needs('chromium', 'loopback-addresses');
  const group = new ServedMembers(await freeMemberPort());
  onTestFinished(() => group.close(), 120_000);
  return group;
}

async function pageOf(group: ServedMembers) {
  await group.untilReady(...ALL);
  const page = await newPage({ httpCredentials: { username: '', password: 'secret' } });
  await page.goto(`http://${group.hostOf(1)}:${group.port + 2000}/`);
  const status = async (): Promise<Status> =>
    (await page.request.get(`${page.url()}status.json`)).json() as Promise<Status>;
  return { page, status };
}

test(
  'an unwritable directory is a steady warning through restarts, and deleted snapshots are noticed',
  LIMIT,
  async () => {
    const group = await members();
    // Not even root can write through a link to a missing directory.
    const [link, volume] = ['link', 'volume'].map((name) => join(group.directory, name));
    const place = join(link, 'archive');
    symlinkSync(volume, link);
    for (const number of ALL) group.start(number, ALL, '--backup', place);
    const { page, status } = await pageOf(group);
    await untilHeadline(page, /^At risk\. The backup has stopped/);
    const healths = new Set<string>();
    const isFollowedAgain = async (): Promise<boolean> => {
      healths.add((await status()).health);
      return /backup process exited[^]*backup process exited/.test(group.members.get(2)!.log);
    };
    await group.stop(2);
    group.start(2, ALL, '--backup', place);
    await expect.poll(isFollowedAgain, LONG_WAIT).toBe(true);
    expect(healths).not.toContain('healthy');
    expect((await group.run('status', group.nameOf(1))).status).toBe(1);

    mkdirSync(volume);
    await expect.poll(async () => (await status()).health, LONG_WAIT).toBe('healthy');
    rmSync(join(place, 'snapshots'), { recursive: true });
    const logs = (): string => [...group.members.values()].map(({ log }) => log).join();
    await expect.poll(logs, WAIT).toContain('was deleted, so a new one is taken');
    const nowMs = Date.now();
    await expect.poll(async () => (await status()).backup?.newestMs ?? 0, WAIT).toBeGreaterThan(nowMs);
    expect(
      (await group.run('restore', '--from', place, '--dry-run', '--replace', group.nameOf(1))).status,
    ).toBe(0);

    const { output } = await group.run('status', group.nameOf(1).replace(/\d+$/, String(group.port + 2000)));
    expect(output).toContain("If that is a member's dashboard");

    for (const number of ALL) await group.stop(number);
    group.start(1, ALL, '--backup', place);
    await expect
      .poll(async () => (await group.run('status', group.nameOf(1))).output, WAIT)
      .toContain('The latest restore point in');
  },
);

test(
  'the page shows a backup in S3, its outage, and the stop of the only member that has --backup',
  LIMIT,
  async () => {
    needs('minio');
    const group = await members();
    const minio = await Minio.start();
    onTestFinished(() => minio.close());
    Object.assign(group.environment, minio.environment);
    const place = `s3://${BUCKET}/group`;
    for (const number of ALL) group.start(number, ALL, ...(number === 3 ? ['--backup', place] : []));
    const { page } = await pageOf(group);
    await page.getByText(`The latest restore point in ${place} is`).waitFor();
    await untilHeadline(page, /^Healthy/);
    const headline = () => page.locator('h1').textContent();
    await minio.kill();
    await expect.poll(headline, LONG_WAIT).toMatch(/^At risk\. The backup has stopped/);
    await minio.restart();
    await expect.poll(headline, LONG_WAIT).toMatch(/^Healthy/);
    await group.stop(3);
    await page.getByText(`Start ${group.nameOf(3)}, and give that flag to all members`).waitFor();
    expect(await page.locator('aside').textContent()).toContain(`The latest restore point in ${place} is`);
  },
);
