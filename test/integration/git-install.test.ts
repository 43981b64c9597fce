/** The npm that comes with Node installs the last commit from a git address, which builds it there. This needs the registry. */
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { ROOT } from '../support/documentation.js';
import { FAILOVER_PROGRAM } from '../support/failover-program.js';
import { CLEAN_EXIT_FLAGS } from '../support/installed-package.js';

test('a failover runs in a project that has the package from git', { timeout: 900_000 }, async () => {
  const project = mkdtempSync(join(tmpdir(), 'vedette-project-'));
  onTestFinished(() => rmSync(project, { recursive: true }));
  // `npm run` puts its own settings into the environment.
  const env = Object.fromEntries(
    Object.entries(process.env).filter(
      ([name]) => !name.startsWith('npm_') || name === 'npm_config_registry',
    ),
  );
  const run = async (program: string, ...args: string[]): Promise<string> =>
    (await promisify(execFile)(program, args, { cwd: project, env })).stdout.trim();
  const commit = await run('git', '-C', ROOT, 'rev-parse', 'HEAD');
  writeFileSync(join(project, 'package.json'), '{ "private": true, "type": "module" }\n');
  const flags = ['--allow-git=all', '--prefer-offline', '--no-audit', '--no-fund'];
  await run('npm', 'install', ...flags, `git+file://${ROOT}#${commit}`);
  symlinkSync(join(ROOT, 'node_modules', 'ioredis'), join(project, 'node_modules', 'ioredis'));

  writeFileSync(join(project, 'example.js'), FAILOVER_PROGRAM);
  expect(await run(process.execPath, ...CLEAN_EXIT_FLAGS, 'example.js')).toBe('hello again');
  expect(await run(join(project, 'node_modules', '.bin', 'vedette-server'), '--version')).toMatch(
    /\d+\.\d+\.\d+/,
  );
});
