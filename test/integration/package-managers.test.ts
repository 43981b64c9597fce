/**
 * Installs the last commit with each package manager, from the tarball and from git, in a project and globally, and starts its
 * commands. It also runs `vedette/setup` in Jest 30. This needs the registry.
 */
import { execSync, spawnSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { NODE_RELEASES, nodeReleaseDirectory } from '../../scripts/oracles.ts';
import { ROOT } from '../support/documentation.js';
import { needs } from '../support/programs.js';

needs('node-releases');
// An installation from git fetches the tools of the build, and builds.
vi.setConfig({ testTimeout: 1_200_000 });

const TOOLS = join(ROOT, 'node_modules', '.cache', 'package-managers');
const work = mkdtempSync(join(tmpdir(), 'vedette-installs-'));
const registry = execSync('npm config get registry', { encoding: 'utf8' }).trim();
const commit = execSync('git rev-parse HEAD', { cwd: ROOT, encoding: 'utf8' }).trim();
const SOURCES = {
  tarball: join(work, 'vedette.tgz'),
  git: `git+file://${join(work, 'vedette.git')}#${commit}`,
};

/** Yarn 4 takes no `git+file:`. Git is told to read this address from the temporary folder. */
const WEB = 'https://localhost/';

const npm = { project: 'npm install', global: 'npm install --global --prefix "$PWD"', run: 'npx --no --' };
const pnpm = { project: 'pnpm add', global: 'pnpm add --global', run: 'pnpm exec' };

interface Manager {
  readonly project: string;
  readonly global?: string;
  readonly run: string;
  readonly tarball?: string;
  readonly git?: string;
  readonly forGit?: string;
}

/** `forGit` is what a user adds, because the manager runs no build of a package from git without consent. */
const MANAGERS: Record<string, Manager> = {
  'npm@10': npm,
  'npm@11': npm,
  'npm@12': { ...npm, forGit: '--allow-git=all' },
  'pnpm@10': { ...pnpm, forGit: `--allow-build='vedette@${SOURCES.git}'` },
  'pnpm@12': { ...pnpm, forGit: `--allow-build='vedette@${SOURCES.git}'` },
  'yarn@1': {
    project: 'yarn add',
    global: 'yarn global add --prefix "$PWD" --global-folder global',
    run: 'yarn -s',
  },
  '@yarnpkg/cli-dist@4': {
    project: 'yarn add',
    run: 'yarn',
    tarball: `vedette@${SOURCES.tarball}`,
    git: `vedette@${WEB}vedette.git#${commit}`,
  },
  'bun@1': { project: 'bun add', global: 'bun add --global', run: 'bun run --silent', forGit: '--trust' },
};

const JEST_FILES = {
  'wait.js': 'module.exports = () => new Promise((done) => setTimeout(done, 500));',
  'left-on.test.js': "test('fake timers stay on', () => void jest.useFakeTimers());",
};

const INSTALLATIONS = Object.entries(MANAGERS).flatMap(([manager, commands]) =>
  (['tarball', 'git'] as const).flatMap((source) =>
    (['project', 'global'] as const)
      .filter((place) => place in commands)
      .map((place) => [manager, source, place] as const),
  ),
);

beforeAll(() => {
  shell(`git clone --quiet --bare . ${join(work, 'vedette.git')}`, ROOT);
  shell(
    `mv ${work}/$(npm pack --silent --ignore-scripts --pack-destination ${work} | tail -1) ${SOURCES.tarball}`,
    ROOT,
  );
});

afterAll(() => rmSync(work, { recursive: true, force: true }));

test.each(INSTALLATIONS)('%s installs commands that start: %s, %s', (manager, source, place) => {
  const directory = newProject();
  const { [place]: command, [source]: address = SOURCES[source], forGit = '', run } = MANAGERS[manager];
  const bin = join(directory, 'bin');
  const variables = {
    PATH: [bin, fetchTool(manager), nodeReleaseDirectory(NODE_RELEASES.at(-1)!), process.env.PATH].join(':'),
    // The global folders and caches are in the temporary folder.
    PNPM_HOME: manager === 'pnpm@10' ? bin : directory,
    BUN_INSTALL: directory,
    GIT_CONFIG_COUNT: '1',
    GIT_CONFIG_KEY_0: `url.file://${work}/.insteadOf`,
    GIT_CONFIG_VALUE_0: WEB,
    YARN_CACHE_FOLDER: join(work, 'yarn'),
    ...(manager === 'yarn@1'
      ? { YARN_REGISTRY: registry }
      : {
          YARN_NPM_REGISTRY_SERVER: registry,
          YARN_APPROVED_GIT_REPOSITORIES: `${WEB}*`,
          YARN_GLOBAL_FOLDER: join(work, 'yarn'),
          YARN_UNSAFE_HTTP_WHITELIST: new URL(registry).hostname,
        }),
  };
  shell(`${command} ${source === 'git' ? forGit : ''} '${address}'`, directory, variables);
  const start = place === 'project' ? `${run} ` : `${bin}/`;
  for (const program of ['vedette', 'vedette-server', 'vedette-sentinel', 'vedette-cli'])
    expect(shell(`${start}${program} --version`, directory, variables)).toMatch(/\d+\.\d+\.\d+/);
});

test('vedette/setup works in Jest 30 without a warning', () => {
  const directory = newProject();
  shell(`npm install jest@30 jest-environment-jsdom@30 ioredis@5 redis@5 ${SOURCES.tarball}`, directory);
  cpSync(join(ROOT, 'test', 'integration', 'package'), directory, { recursive: true });
  for (const [name, text] of Object.entries(JEST_FILES)) writeFileSync(join(directory, 'jest', name), text);
  for (const globalsCleanup of ['soft', 'on']) {
    const configuration = {
      rootDir: 'jest',
      setupFiles: ['vedette/setup'],
      globalTeardown: './wait.js',
      testEnvironmentOptions: { globalsCleanup },
      testTimeout: 100_000,
    };
    const output = shell(`npx jest --runInBand --config '${JSON.stringify(configuration)}' 2>&1`, directory);
    expect(output).not.toContain('Warning');
  }
});

function newProject(): string {
  const directory = mkdtempSync(join(work, 'project-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  writeFileSync(join(directory, 'package.json'), '{ "private": true }\n');
  return directory;
}

/** Returns the folder of the tool's commands. */
function fetchTool(specifier: string): string {
  const directory = join(TOOLS, specifier.replaceAll('/', '-'));
  const bin = join(directory, 'node_modules', '.bin');
  if (existsSync(bin)) return bin;
  mkdirSync(directory, { recursive: true });
  writeFileSync(join(directory, 'package.json'), '{ "allowScripts": { "bun": true, "pnpm": true } }\n');
  shell(`npm install --no-audit ${specifier}`, directory);
  return bin;
}

function shell(command: string, cwd: string, variables = {}): string {
  // `npm run` puts its own settings into the environment.
  const inherited = Object.entries(process.env).filter(([name]) => !name.startsWith('npm_'));
  const env = { ...Object.fromEntries(inherited), npm_config_registry: registry, ...variables };
  const { status, stdout, stderr } = spawnSync(command, { cwd, env, encoding: 'utf8', shell: true });
  expect(status, `${command}\n${stdout}${stderr}`).toBe(0);
  return stdout;
}
