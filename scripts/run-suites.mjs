/**
 * `npm run test:change`, `npm run test:release` and `npm run release:check`.
 *
 * Tests with real processes mostly wait, and must not be starved. Tests in virtual time need only CPU time, and do not care when
 * they get it. So both run at once, the latter at a lower priority.
 */
import { rmSync } from 'node:fs';
import { constants } from 'node:os';
import { join } from 'node:path';
import { Argument, program } from 'commander';
import { isBuildCurrent } from './build/stamp.mjs';
import { runLanes } from './lanes.mjs';
import { GATE, GATE_ORACLE, isVirtual, PARTS, ROOT, suiteOf, SUITES, TEST_FILES } from './suites.mjs';
import { CheckoutError, passedFiles, resultsPathOf, wasEditedSince } from './test-results.mjs';

const VITEST = join(ROOT, 'node_modules', 'vitest', 'vitest.mjs');
/** One worker for each core. At its low priority a test may wait long for the CPU. */
const VIRTUAL_FLAGS = ['--maxWorkers=2', '--testTimeout=1200000'];
/** Any other variable of the project would shorten or change the tests. */
const INHERITED_VARIABLES = /^VEDETTE_(REQUIRE_PROGRAMS|\w+_BIN)$/;

program
  .command('change')
  .description(
    'Runs the gate: types, lint, format, `npm test`, the suite `change`, and the part `oracles` with one oracle.',
  )
  .action(() => {
    const [real, virtual] = stepsFor(filesOf(['change', 'oracles']));
    const check = { name: 'check', command: npm('run', 'check'), isBackground: true };
    const short = { name: 'npm test', command: npm('test'), hasTests: true };
    const lanes = [
      [short, ...real],
      [check, ...virtual],
    ];
    return run(lanes, { VEDETTE_ORACLE: GATE_ORACLE });
  });
program
  .command('release')
  .description('Runs the parts that the gate leaves out, or the named suites.')
  .addArgument(new Argument('[suites...]').choices(SUITES))
  .option(
    '--pending',
    'only the files that have not passed on exactly this source, those of the gate included',
  )
  .option('--seed <number>', 'another seed for the property tests')
  .option('--list', 'print the files instead of running them')
  .action((named, { pending, list, seed }) => {
    const suites = named.length > 0 ? named : [...(pending ? GATE : []), ...Object.keys(PARTS)];
    const files = pending ? pendingAmong(filesOf(suites)) : filesOf(suites);
    return list ? files.forEach((file) => console.log(file)) : run(stepsFor(files), { VEDETTE_SEED: seed });
  });
program
  .command('verify')
  .description('Fails unless all test files have passed on exactly this source.')
  .action(() => {
    const pending = pendingAmong(TEST_FILES);
    const suites = SUITES.filter((suite) => pending.some((file) => suiteOf(file) === suite));
    if (pending.length > 0)
      program.error(
        `${pending.length} test files have not passed on this source, in: ${suites.join(', ')}.\nRun: npm run test:release -- --pending`,
      );
  });

for (const signal of ['SIGINT', 'SIGTERM'])
  process.on(signal, () => process.exit(128 + constants.signals[signal]));
try {
  await program.parseAsync();
} catch (error) {
  if (!(error instanceof CheckoutError)) throw error;
  program.error(error.message);
}

function filesOf(suites) {
  return TEST_FILES.filter((file) => suites.includes(suiteOf(file)));
}

function pendingAmong(files) {
  const passed = passedFiles(resultsPathOf(ROOT));
  return files.filter((file) => !passed.has(file));
}

/** The lanes for real and for virtual time. Each is one run of Vitest, so no suite leaves a core idle at its end. */
function stepsFor(files) {
  // Without a file Vitest would run all.
  const laneOf = (step, own, ...flags) =>
    own.length === 0
      ? []
      : [{ ...step, hasTests: true, command: [process.execPath, VITEST, 'run', ...flags, ...own] }];
  const real = files.filter((file) => !isVirtual(file));
  return [
    laneOf({ name: 'real' }, real),
    laneOf({ name: 'virtual', isBackground: true }, files.filter(isVirtual), ...VIRTUAL_FLAGS),
  ];
}

/** On Windows `npm` is a script for the shell, so this uses the one that has started this process. */
function npm(...args) {
  const path = process.env.npm_execpath;
  return path === undefined ? ['npm', ...args] : [process.execPath, path, ...args];
}

async function run(lanes, variables = {}) {
  const [beganMs, resultsPath] = [Date.now(), resultsPathOf(ROOT)];
  process.on('exit', () => {
    if (!wasEditedSince(ROOT, beganMs)) return;
    rmSync(resultsPath, { force: true });
    console.error('The source has changed during this run, so its results are not kept.');
  });
  const inherited = Object.entries(process.env).filter(
    ([name]) => !name.startsWith('VEDETTE_') || INHERITED_VARIABLES.test(name),
  );
  const env = { ...Object.fromEntries(inherited), ...variables, VEDETTE_RESULTS: resultsPath };
  // Otherwise each lane would begin its own build.
  const build = { name: 'build', command: [process.execPath, join(ROOT, 'scripts', 'build.mjs')] };
  const isBuilt = isBuildCurrent() || (await runLanes([[build]], { cwd: ROOT, env }));
  process.exitCode = isBuilt && (await runLanes(lanes, { cwd: ROOT, env })) ? 0 : 1;
}
