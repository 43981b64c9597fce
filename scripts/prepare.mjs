/**
 * Builds the package after `npm ci`, before `npm pack`, and when it is installed from git. This one script is JavaScript, because Bun
 * runs it below node_modules, where Node refuses TypeScript.
 */
import { spawnSync } from 'node:child_process';
import { cpSync, existsSync, lstatSync, mkdirSync, readFileSync, realpathSync, unlinkSync } from 'node:fs';
import { registerHooks, stripTypeScriptTypes } from 'node:module';
import { basename, join, sep } from 'node:path';
import { fileURLToPath } from 'node:url';

const ROOT = realpathSync(fileURLToPath(new URL('..', import.meta.url)));

/**
 * For `npm install --global git+...`, npm clones the repository and runs an inner `npm install` there, which wrongly inherits
 * `--global`. It installs no tools, and replaces the package's folder and the dependencies in it by a link to the clone. The outer
 * npm then runs this script again, and would unpack the package through that link, into the clone that it is about to delete.
 */
const link = globalLinkToClone();
const isInnerInstall = link !== null && process.env._PACOTE_NO_PREPARE_ !== undefined;

if (!isInnerInstall) {
  // Bun, too, installs no development packages for a package from git.
  if (!existsSync(join(ROOT, 'node_modules', 'typescript-native'))) installTools();
  if (link !== null) restoreFolder(link);
  if (ROOT.split(sep).includes('node_modules')) registerHooks({ load: loadTypeScript });
  await import('./build.ts');
}

function loadTypeScript(url, context, loadOther) {
  if (!url.endsWith('.ts')) return loadOther(url, context);
  return {
    format: 'module',
    source: stripTypeScriptTypes(readFileSync(new URL(url), 'utf8')),
    shortCircuit: true,
  };
}

function isClone() {
  return basename(ROOT).startsWith('git-clone');
}

function globalLinkToClone() {
  const prefix = process.env.npm_config_global_prefix;
  if (prefix === undefined || !isClone()) return null;
  const path = join(prefix, process.platform === 'win32' ? '' : 'lib', 'node_modules', 'vedette');
  return existsSync(path) && lstatSync(path).isSymbolicLink() && realpathSync(path) === ROOT ? path : null;
}

function restoreFolder(path) {
  unlinkSync(path);
  mkdirSync(path);
  const { packages } = JSON.parse(readFileSync(join(ROOT, 'package-lock.json'), 'utf8'));
  for (const [name, { dev }] of Object.entries(packages)) {
    if (name !== '' && !dev && existsSync(join(ROOT, name)))
      cpSync(join(ROOT, name), join(path, name), { recursive: true });
  }
}

function installTools() {
  // Flags take precedence over the outer npm's settings in the environment. On Windows npm is a script for the shell.
  const local = '--global=false --location=project --prefix=.';
  const command = `npm ci --ignore-scripts --no-audit --no-fund --include=dev ${local}`;
  const { status } = spawnSync(command, { cwd: ROOT, stdio: 'inherit', shell: true });
  if (status !== 0) process.exit(status ?? 1);
}
