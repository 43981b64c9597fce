/**
 * `npm run test:change`, `npm run test:release` and `npm run test:latest`. Each runs a few commands in order, and Vitest schedules
 * the files (vitest.config.ts).
 */
import { join } from 'node:path';
import { Argument, program } from 'commander';
import { runSteps, type Step } from '../test/runner/steps.ts';
import { ADVISORY, GATE, NARROWED_PARTS, PARTS } from '../test/runner/suites.ts';
import { root } from './build/dist.ts';

const VITEST = join(root, 'node_modules', 'vitest', 'vitest.mjs');
/** Any other variable of the project would shorten or change the tests. */
const INHERITED_VARIABLES = /^VEDETTE_(REQUIRE_PROGRAMS|\w+_BIN)$/;
const RELEASE = ['check', ...GATE, ...Object.keys(PARTS)];
const NO_SKIPS = { VEDETTE_REQUIRE_PROGRAMS: '1', VEDETTE_REQUIRE_ALL_TESTS: '1' };

program
  .command('change')
  .description(
    'Runs the gate: types, lint, format, `npm test`, the suite `change`, and a sample of `oracles` and `records`.',
  )
  .action(() =>
    run(['check', ...GATE, ...Object.keys(NARROWED_PARTS)], {
      ...NARROWED_PARTS.oracles,
      ...NARROWED_PARTS.records,
    }),
  );
program
  .command('release')
  .description('Runs the gate and all parts once, or the named ones. A skipped test counts as a failure.')
  .addArgument(new Argument('[parts...]').choices(RELEASE))
  .option('--seed <number>', 'another seed for the property tests')
  .action((named: string[], { seed }: { seed?: string }) =>
    run(named.length > 0 ? named : RELEASE, { ...NO_SKIPS, VEDETTE_SEED: seed }),
  );
program
  .command('latest')
  .description('Runs the tests that install the newest outside tools. They can fail without a change.')
  .action(() => run(Object.keys(ADVISORY), NO_SKIPS));
await program.parseAsync();

async function run(names: readonly string[], variables: NodeJS.ProcessEnv): Promise<void> {
  const others = names.filter((name) => name !== 'check' && name !== 'short').join();
  const steps: Step[] = [];
  if (names.includes('check'))
    steps.push({ name: 'npm run check', command: npm('run', 'check'), hasTests: false });
  if (names.includes('short')) steps.push({ name: 'npm test', command: npm('test'), hasTests: true });
  if (others !== '')
    steps.push({
      name: others,
      command: [process.execPath, VITEST, 'run', '--mode', others],
      hasTests: true,
    });
  const inherited = Object.entries(process.env).filter(
    ([name]) => !name.startsWith('VEDETTE_') || INHERITED_VARIABLES.test(name),
  );
  const env = { ...Object.fromEntries(inherited), ...variables };
  process.exitCode = (await runSteps(steps, { cwd: root, env })) ? 0 : 1;
}

/** On Windows `npm` is a script for the shell, so this uses the one that has started this process. */
function npm(...args: string[]): string[] {
  const path = process.env.npm_execpath;
  return path === undefined ? ['npm', ...args] : [process.execPath, path, ...args];
}
