/**
 * `npm run test:change` and `npm run test:release`: runs suites one after the other, also after a failure, and ends with the
 * sums of their numbers. Each part that passes whole is recorded (passed-parts.mjs).
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { Argument, program } from 'commander';
import {
  changedParts,
  CheckoutError,
  checkoutDigest,
  digestOf,
  pendingSuites,
  RECORD,
  recordReleaseRun,
  recordRun,
} from './passed-parts.mjs';
import { PARTS, ROOT, SUITES } from './suites.mjs';

const VITEST = join(ROOT, 'node_modules', 'vitest', 'vitest.mjs');
const NUMBERS = /^(\d+) passed, (\d+) failed, (\d+) skipped$/gm;

program
  .command('change')
  .description('Runs the tests that guard each change, and the parts whose own files have changed.')
  .action(() => runAll(['change', ...changedParts()]));
program
  .command('release')
  .description('Runs all suites, or those that are named.')
  .addArgument(new Argument('[suites...]').choices(SUITES))
  .option('--changed', 'only the parts whose own files have changed since they last passed')
  .option('--pending', 'only the suites that have not passed on exactly this source')
  .option('--list', 'print the suites instead of running them')
  .action((named, { changed, pending, list }) => {
    const filters = [changed ? changedParts() : SUITES, pending ? pendingSuites() : SUITES];
    const suites = (named.length > 0 ? named : SUITES).filter((suite) =>
      filters.every((each) => each.includes(suite)),
    );
    return list ? suites.forEach((suite) => console.log(suite)) : runAll(suites, { isForRelease: true });
  });
program
  .command('verify')
  .description('Fails unless all suites have passed on exactly this source.')
  .action(() => {
    const pending = pendingSuites();
    if (pending.length > 0)
      program.error(
        `These suites have not passed on this source: ${pending.join(', ')}.\nRun: npm run test:release -- --pending`,
      );
  });
try {
  await program.parseAsync();
} catch (error) {
  if (!(error instanceof CheckoutError)) throw error;
  program.error(error.message);
}

async function runAll(suites, { isForRelease = false } = {}) {
  const sums = { passed: 0, failed: 0, skipped: 0 };
  const lines = [];
  console.log(`Suites: ${suites.join(', ') || 'none'}`);
  for (const suite of suites) {
    const digest = suite in PARTS ? digestOf(suite) : null;
    const checkout = isForRelease ? checkoutDigest() : null;
    const beganMs = performance.now();
    const counts = await runSuite(suite);
    for (const name of Object.keys(sums)) sums[name] += counts[name];
    // A test that was skipped for want of a program has shown nothing.
    if (digest !== null && (counts.failed > 0 || counts.skipped === 0))
      recordRun(suite, counts.failed > 0 ? null : digest);
    if (checkout !== null) recordReleaseRun(suite, checkout, counts.failed + counts.skipped === 0);
    const seconds = ((performance.now() - beganMs) / 1000).toFixed(0);
    lines.push(`${seconds.padStart(6)} s  ${suite}: ${numbersLine(counts)}`);
  }
  if (sums.failed === 0 && suites.some((suite) => suite in PARTS))
    lines.push(`Commit ${RECORD}, so that .ci/run does not repeat the parts that have passed whole.`);
  console.log([...lines, numbersLine(sums)].join('\n'));
  process.exitCode = sums.failed === 0 ? 0 : 1;
}

async function runSuite(suite) {
  const options = { cwd: ROOT, stdio: ['ignore', 'pipe', 'inherit'] };
  const child = spawn(process.execPath, [VITEST, 'run', '--mode', suite], options);
  let output = '';
  child.stdout.setEncoding('utf8').on('data', (text) => {
    output += text;
    process.stdout.write(text);
  });
  const [status] = await once(child, 'close');
  const [passed = 0, failed = 0, skipped = 0] =
    [...output.matchAll(NUMBERS)].at(-1)?.slice(1).map(Number) ?? [];
  // A run can fail without a failed test, for example in the build.
  return { passed, failed: status === 0 && passed + skipped > 0 ? failed : Math.max(failed, 1), skipped };
}

function numbersLine({ passed, failed, skipped }) {
  return `${passed} passed, ${failed} failed, ${skipped} skipped`;
}
