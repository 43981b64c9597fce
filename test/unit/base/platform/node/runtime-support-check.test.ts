/** Servers only run on Node. On other runtimes an error is reported at once, because clients would otherwise wait for ever. */
import { spawnSync } from 'node:child_process';
import { afterEach, expect, it, vi } from 'vitest';
import { startServer } from '../../../../../src/index.js';
import { whyNoServers } from '../../../../../src/base/platform/node/runtime-support-check.js';

const { versions } = process;

function runOn(runtime: Readonly<Record<string, string>>): void {
  vi.spyOn(process, 'versions', 'get').mockReturnValue({ ...versions, ...runtime });
}

afterEach(() => vi.restoreAllMocks());

it('Node runs servers', () => {
  expect(whyNoServers()).toBeNull();
});

it('an older Node runs no servers, and the error names the required release', async () => {
  runOn({ node: '24.24.0' });
  expect(whyNoServers()).toBe("Node.js 24.24.0 is not supported: Vedette's servers need Node.js 26 or later");
  await expect(startServer()).rejects.toMatchObject({ code: 'NOT_SUPPORTED' });
});

it('Bun runs no servers, also not within a test', async () => {
  runOn({ bun: '1.4.5' });
  expect(whyNoServers()).toBe("Bun 1.4.5 is not supported: Vedette's servers need Node.js");
  await expect(startServer()).rejects.toMatchObject({ code: 'NOT_SUPPORTED' });
});

it('Deno only runs servers within a program', async () => {
  runOn({ deno: '2.9.6' });
  expect(whyNoServers()).toBe("Deno 2.9.6 is not supported: Vedette's servers need Node.js");
  await expect(startServer({ processes: true })).rejects.toMatchObject({ code: 'NOT_SUPPORTED' });
  await (await startServer()).stop();
});

it('the permission model runs no server process, because that could not save', () => {
  const flags = ['--permission', '--allow-fs-read=*', '--allow-fs-write=*', '--allow-net'];
  const { status, stderr } = spawnSync(process.execPath, [...flags, 'bin/vedette-server', '--port', '0'], {
    encoding: 'utf8',
  });
  expect([status, stderr]).toEqual([1, expect.stringContaining('forbids fsync')]);
});
