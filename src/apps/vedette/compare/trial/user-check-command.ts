/** Runs the command of `--check` against the data that have survived a trial. */
import { delay } from '../../../../base/platform/delay.js';
import { defaultLimitMs } from '../../../topologies/wait.js';
import { RunningProgram } from '../program/running-program.js';
import type { CheckResult } from '../results.js';
import { unlessInterrupted } from './interruption.js';
import type { TrialContext } from './load.js';

/** A check may have to be compiled first, so it gets a multiple of the usual time. */
const LIMIT_FACTOR = 4;

export async function runUserCheck(
  { platform, fault, subject, interruption }: TrialContext,
  command: string,
): Promise<CheckResult> {
  const [master = subject.masters[0]!] = await subject.roles.masters();
  interruption.throwIfAborted();
  const variables = { ...subject.variables(master), VEDETTE_FAULT: fault };
  const check = new RunningProgram(platform, command, variables, subject.topology);
  try {
    await unlessInterrupted(
      interruption,
      delay(platform.timers, LIMIT_FACTOR * defaultLimitMs(platform), check.exit),
    );
    return { exitStatus: check.exitStatus, output: check.output };
  } finally {
    await check.stop();
  }
}
