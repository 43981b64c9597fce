/**
 * `vedette status --can-stop`: says whether one instance may stop now. It changes nothing itself. The output is a shell script, so that a
 * loop can run the switchover that a master needs first.
 */
import { numberIn } from '../../../client/printable-text.js';
import { findOpenAccess } from '../../../operations/monitoring/hardening/unauthenticated-access.js';
import { HardeningScript } from '../../../operations/monitoring/hardening/hardening-script.js';
import { assess, topologyOf } from '../../../operations/monitoring/model/assess-topology.js';
import { stopBlockerOf } from '../../../operations/monitoring/model/stop-check.js';
import { TopologySurvey } from '../../../operations/monitoring/reading/topology-survey.js';
import type { OutputPrinter } from '../output-printer.js';
import type { Access, TargetFlags } from '../target-flags.js';
import { prefixesOf, printComment } from './script-output.js';

interface Answer {
  readonly canStop: boolean;
  readonly reason: string;
  /** The shell command of the switchover. */
  readonly command?: string;
}

const OF_MEMBERS =
  'It is checked only for sentinels and clusters. A member of `vedette serve` switches over by itself, so wait for /ready of the others.';

/** @returns the exit status: 0 if the instance may stop, and otherwise 1 */
export async function canStop(
  address: string,
  access: Access,
  screen: OutputPrinter,
  flags: TargetFlags,
): Promise<number> {
  const answer = await check(address, access, flags);
  if (screen.isJson) screen.json(answer);
  else {
    printComment(screen, `${address} ${answer.canStop ? 'may stop now' : 'must not stop'}. ${answer.reason}`);
    if (answer.command !== undefined) screen.line(answer.command);
  }
  return answer.canStop ? 0 : 1;
}

async function check(address: string, access: Access, flags: TargetFlags): Promise<Answer> {
  const { machine, target, cli } = access;
  if (access.reports !== undefined) return { canStop: false, reason: OF_MEMBERS };
  const survey = new TopologySurvey(machine, target);
  const startOffsets = new Map<string, number>();
  survey.on('reading', ({ reading }) => {
    const offset = numberIn(reading?.response?.info, 'master_repl_offset');
    if (reading?.response && offset !== null) startOffsets.getOrInsert(reading.response.id, offset);
  });
  try {
    const readings = await survey.readAll();
    const blocker = stopBlockerOf(address, topologyOf(readings), assess(readings, cli), startOffsets);
    if (blocker === null) return { canStop: true, reason: 'All instances are up and in sync.' };
    const { reason, switchover } = blocker;
    if (switchover === undefined) return { canStop: false, reason };
    const { sentinels } = await findOpenAccess(machine, survey, cli.includes('--cert'));
    const script = new HardeningScript(prefixesOf(access, flags), sentinels);
    return { canStop: false, reason, command: script.command(switchover.at, switchover.args) };
  } finally {
    survey.close();
  }
}
