import { existsSync, readFileSync } from 'node:fs';
import { availableParallelism, devNull } from 'node:os';
import { dirname, join, relative, resolve, sep } from 'node:path';
import { defineConfig, type Plugin } from 'vitest/config';
import { BaseSequencer, type TestSpecification } from 'vitest/node';
import { ROOT, suiteOf, SUITES, TEST_FILES } from './test/runner/suites.ts';

type Project = 'built' | 'alone' | 'mocked';

function projectOf(path: string): Project {
  const text = readFileSync(join(ROOT, path), 'utf8');
  // A file that replaces modules or timers needs a new process, and modules that Vitest has loaded itself.
  if (/\bvi\.(mock|doMock|resetModules|useFakeTimers)\(|^\/\/ Needs its own process\b/m.test(text))
    return 'mocked';
  return /^\/\/ Runs alone\b/m.test(text) ? 'alone' : 'built';
}

/** The files of one project in a mode, which is a list of suites with commas. Any other mode has all files. */
function filesOf(mode: string, project: Project): string[] {
  const suites = mode.split(',').filter((name) => SUITES.includes(name));
  const files = TEST_FILES.filter((path) => suites.length === 0 || suites.includes(suiteOf(path)));
  return files.filter((path) => projectOf(path) === project);
}

/**
 * Gives tests the modules of dist/ for those of src/ and test/simulator/. Node loads them once for all files of a worker.
 * Vitest would compile and run several hundred modules again for each file.
 */
const builtModules: Plugin = {
  name: 'built-modules',
  enforce: 'pre',
  resolveId(specifier, importer) {
    if (importer === undefined || !specifier.startsWith('.')) return null;
    const [top, ...below] = relative(ROOT, resolve(dirname(importer), specifier)).split(sep);
    if (top === 'test' && below[0] === 'simulator') return join(ROOT, 'dist', ...below);
    return top === 'src' ? join(ROOT, 'dist', ...below) : null;
  },
};

/** A module that the build generates has only a declaration file in src/, so tests that load the sources get it from dist/. */
const generatedModules: Plugin = {
  name: 'generated-modules',
  enforce: 'pre',
  resolveId(specifier, importer) {
    if (importer === undefined || !/^\..*\.js$/.test(specifier)) return null;
    const path = resolve(dirname(importer), specifier);
    const [top, ...below] = relative(ROOT, path).split(sep);
    return top === 'src' && existsSync(path.replace(/js$/, 'd.ts')) ? join(ROOT, 'dist', ...below) : null;
  },
};

/** Begins with the files that start processes. They take longest, and the short ones then fill the gaps at the end. */
class LongestFirst extends BaseSequencer {
  override sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const order = ['integration', 'simulation', 'upgrade', 'compatibility', 'crash', 'differential'];
    const rank = ({ moduleId }: TestSpecification): number => {
      const index = order.findIndex((folder) => moduleId.includes(`/test/${folder}/`));
      return index === -1 ? order.length : index;
    };
    const byName = (a: TestSpecification, b: TestSpecification): number =>
      a.project.name.localeCompare(b.project.name, 'en') ||
      rank(a) - rank(b) ||
      a.moduleId.localeCompare(b.moduleId, 'en');
    return Promise.resolve(files.toSorted(byName));
  }
}

/** AWS's SDK would ask the metadata address of a cloud, and use the credentials and the proxy of this machine. */
const NO_CLOUD = {
  ...Object.fromEntries(
    Object.keys(process.env)
      .filter((name) => /^(AWS_|(HTTPS|NO)_PROXY$)/i.test(name))
      .map((name) => [name, '']),
  ),
  AWS_EC2_METADATA_DISABLED: 'true',
  AWS_CONFIG_FILE: devNull,
  AWS_SHARED_CREDENTIALS_FILE: devNull,
};

const common = {
  // A forgotten `only` would hide the other tests of its file.
  allowOnly: false,
  // A test that passes at its second try has a race, which must be found.
  retry: 0,
  setupFiles: ['test/support/before-each-file.ts'],
  // Integration tests start real processes and wait for conditions. The limit only stops tests that hang.
  testTimeout: 300_000,
  hookTimeout: 300_000,
  // Waits end with their condition, so a long limit costs nothing, and a busy machine fails no test.
  env: { VEDETTE_WAIT_LIMIT_MS: '150000', ...NO_CLOUD },
};

/**
 * Each file gets a core, because real servers fail over after a few hundred milliseconds, and a starved one would count as failed.
 * Only `npm test` has a third worker on two cores: it has few real processes, and a newcomer waits for it.
 */
function workersIn(mode: string): number {
  return mode === 'short' ? 3 : availableParallelism();
}

export default defineConfig(({ mode }) => {
  const named = (name: Project) => ({ ...common, name, include: filesOf(mode, name) });
  const server = { deps: { external: [/\/dist\//] } };
  return {
    test: {
      globalSetup: ['test/runner/fresh-build.ts'],
      maxWorkers: workersIn(mode),
      sequence: { sequencer: LongestFirst },
      reporters: ['default', './test/runner/summary-reporter.ts'],
      projects: [
        { plugins: [builtModules], test: { ...named('built'), server, isolate: false } },
        { plugins: [generatedModules], test: named('mocked') },
        // Vitest begins a later group only when all files of the earlier one have ended.
        {
          plugins: [builtModules],
          test: { ...named('alone'), server, maxWorkers: 1, sequence: { groupOrder: 1 } },
        },
      ],
    },
  };
});
