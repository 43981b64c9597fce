/** Without statx(2), Node reports the last change of a file as its creation. */
import { mkdtempSync, rmSync, statSync, utimesSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { fileIdentity } from '../../../../../src/base/platform/node/file-identity.js';

vi.mock('node:fs', async (original) => {
  const fs = await original<{ statSync: typeof statSync }>();
  const withoutCreation = (path: string) => {
    const status = fs.statSync(path, { bigint: true });
    return Object.assign(status, { birthtimeNs: status.ctimeNs });
  };
  return { ...fs, statSync: withoutCreation };
});

// Only Linux has that call.
test.skipIf(process.platform !== 'linux')('a folder keeps its identity when it changes', () => {
  const folder = mkdtempSync(join(tmpdir(), 'vedette-identity-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const changedNs = (): bigint => statSync(folder, { bigint: true }).ctimeNs;
  const [before, beforeNs] = [fileIdentity(folder)!.id, changedNs()];
  while (changedNs() === beforeNs) utimesSync(folder, 0, 0);
  expect(fileIdentity(folder)!.id).toBe(before);
});
