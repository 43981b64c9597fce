/**
 * Builds the package after `npm ci`, before `npm pack`, and when it is installed from git. In the last case the tools of the build
 * may be missing: Bun installs no development packages, and `npm install --global` puts them elsewhere.
 */
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const ROOT = fileURLToPath(new URL('..', import.meta.url));

if (!existsSync(join(ROOT, 'node_modules', 'typescript-native'))) {
  // Flags take precedence over the settings that the outer npm has put into the environment. On Windows npm is a script for the shell.
  const command =
    'npm ci --ignore-scripts --no-audit --no-fund --include=dev --global=false --location=project --prefix=.';
  const { status } = spawnSync(command, { cwd: ROOT, stdio: 'inherit', shell: true });
  if (status !== 0) process.exit(status ?? 1);
}
await import('./build.mjs');
