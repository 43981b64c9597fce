/** `vedette status --harden`: prints the steps to lossless and fast failovers as a shell script. It changes nothing itself. */
import { hardeningOf } from '../../../operations/monitoring/hardening/hardening.js';
import { findOpenAccess } from '../../../operations/monitoring/hardening/unauthenticated-access.js';
import type { Hardening } from '../../../operations/monitoring/hardening/hardening-script.js';
import { assess } from '../../../operations/monitoring/model/assess-topology.js';
import { TopologySurvey } from '../../../operations/monitoring/reading/topology-survey.js';
import type { OutputPrinter } from '../output-printer.js';
import type { Access, TargetFlags } from '../target-flags.js';
import { wrap } from '../text-layout.js';
import { prefixesOf, printComment } from './script-output.js';

const OF_MEMBERS = 'The members of `vedette serve` choose their own settings for failovers.';
const OF_SINGLE_SERVER =
  'This is a server without a cluster. If sentinels monitor it, name one of them. Otherwise it needs replicas and sentinels for a failover, or `vedette serve`.';

/** @returns the exit status: 1 if no steps are safe now */
export async function harden(access: Access, screen: OutputPrinter, flags: TargetFlags): Promise<number> {
  const hardening = await plan(access, flags);
  if (typeof hardening === 'string') {
    screen.error(wrap(`No steps are safe now. ${hardening} Fix that first.`));
    return 1;
  }
  if (screen.isJson) screen.json(hardening);
  else printScript(screen, hardening, flags);
  return 0;
}

async function plan(access: Access, flags: TargetFlags): Promise<Hardening | string> {
  const { machine, target, cli } = access;
  const note =
    access.reports !== undefined ? OF_MEMBERS : target.mode === 'standalone' ? OF_SINGLE_SERVER : null;
  if (note !== null) return { steps: [], notes: [note], permissions: { server: [], sentinel: [] } };
  const survey = new TopologySurvey(machine, target);
  try {
    const status = assess(await survey.readAll(), cli);
    const open = await findOpenAccess(machine, survey, cli.includes('--cert'));
    return await hardeningOf(survey, status, open, prefixesOf(access, flags));
  } finally {
    survey.close();
  }
}

function printScript(
  screen: OutputPrinter,
  { steps, notes, permissions }: Hardening,
  flags: TargetFlags,
): void {
  const comment = (text: string): void => printComment(screen, text);
  const { password, sentinelPassword, user, sentinelUser = user } = flags;
  if (steps.length === 0) comment('There is nothing to run.');
  else {
    comment(
      'Nothing has been changed. Read these steps, save them to a file, and run it with `sh -e`. Clients can go on writing meanwhile.',
    );
    if (password) comment("First export the servers' password as VEDETTE_PASSWORD.");
    if (sentinelPassword) comment("First export the sentinels' password as VEDETTE_SENTINEL_PASSWORD.");
    if (user !== undefined && permissions.server.length > 0)
      comment(`At the servers, the user ${user} needs ${permissions.server.join(' ')}.`);
    if (sentinelUser !== undefined && permissions.sentinel.length > 0)
      comment(`At the sentinels, the user ${sentinelUser} needs ${permissions.sentinel.join(' ')}.`);
  }
  for (const [index, { text, commands }] of steps.entries()) {
    screen.line();
    comment(`${index + 1}. ${text}`);
    for (const command of commands) screen.line(command);
  }
  for (const note of notes) {
    screen.line();
    comment(note);
  }
}
