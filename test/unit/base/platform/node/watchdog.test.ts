import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { createNodePlatform } from '../../../../../src/base/platform/node/index.js';
import { ThreadWatchdog } from '../../../../../src/base/platform/node/watchdog.js';

const LIMIT_MS = 20_000;

test('the pulse goes on while the main thread is blocked, and its file is removed afterwards', async () => {
  const { disk, processes, clock } = createNodePlatform();
  const folder = mkdtempSync(join(tmpdir(), 'vedette-watchdog-'));
  const [path, heartbeatPath] = ['stall', 'pulse'].map((name) => join(folder, name));
  const errors: Error[] = [];
  const watchdog = new ThreadWatchdog({
    path,
    heartbeatPath,
    periodMs: 20,
    onError: (error) => errors.push(error),
  });
  onTestFinished(() => {
    watchdog.close();
    rmSync(folder, { recursive: true });
  });
  const versions = new Set<string | null>();
  watchdog.setHeartbeating(true);
  for (const endMs = clock.monotonicMs() + LIMIT_MS; versions.size < 5 && clock.monotonicMs() < endMs;) {
    versions.add(disk.versionSync(heartbeatPath));
    processes.blockingSleep(10);
  }
  watchdog.setHeartbeating(false);
  await expect.poll(() => existsSync(heartbeatPath), { timeout: LIMIT_MS }).toBe(false);
  expect([versions.size, existsSync(path), errors]).toEqual([5, false, []]);
});
