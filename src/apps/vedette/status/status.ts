/** `vedette status`: reads a topology once, and prints its members, the verdicts and the findings. */
import { findOpenAccess } from '../../../operations/monitoring/hardening/unauthenticated-access.js';
import { assess } from '../../../operations/monitoring/model/assess-topology.js';
import type { Health, Status } from '../../../operations/monitoring/model/status.js';
import { TopologySurvey } from '../../../operations/monitoring/reading/topology-survey.js';
import { openAccessText } from '../../../operations/monitoring/status-headline.js';
import { noteTextsOf } from '../../../member/model/status-report.js';
import type { OutputPrinter } from '../output-printer.js';
import type { Access } from '../target-flags.js';
import { wrap } from '../text-layout.js';
import { printStatus } from './status-screen.js';

const EXIT_STATUS: Readonly<Record<Health, number>> = { healthy: 0, 'at-risk': 1, down: 2 };

/** @param showsAll leave nothing out to fit the screen */
export async function status(access: Access, screen: OutputPrinter, showsAll: boolean): Promise<number> {
  const model = await readStatus(access, true);
  const notes = [...new Set(access.reports?.flatMap(noteTextsOf))];
  const { absence } = access;
  if (screen.isJson) {
    if (absence !== undefined) screen.json({ ...model, notes: [absence] });
    else screen.json(access.reports === undefined ? model : { ...model, notes });
  } else if (absence !== undefined && model.members.length === 0) {
    screen.line(wrap(`DOWN  ${absence[0].toUpperCase()}${absence.slice(1)}.`, 2, 0));
    // It is unknown what should run at the address, so the advice names no executable.
    screen.line('Check the address, and start the member, sentinel or node if it has stopped.');
    screen.line('If the deployment has further addresses, name those too.');
  } else {
    printStatus(screen, model, utcOffsetOf(access), showsAll);
    const open = model.openAccess && openAccessText(model.openAccess);
    if (open)
      screen.line(
        `\n${wrap(`${screen.colors.bold('Access:')} ${open} --harden says how to prevent that.`, 2, 0)}`,
      );
  }
  return EXIT_STATUS[model.health];
}

export function utcOffsetOf({ machine: { clock } }: Access): number {
  return clock.utcOffsetMs(clock.nowMs());
}

/** @param checksAccess also look for instances that need no login, unless members run them */
export async function readStatus({ machine, target, cli }: Access, checksAccess = false): Promise<Status> {
  const survey = new TopologySurvey(machine, target);
  try {
    const model = assess(await survey.readAll(), cli);
    if (!checksAccess || target.group !== undefined || model.health === 'down') return model;
    return { ...model, openAccess: await findOpenAccess(machine, survey, cli.includes('--cert')) };
  } finally {
    survey.close();
  }
}
