/** Sends an admin command to a member, and waits until the group serves. */
import { delay } from '../../../base/platform/delay.js';
import { isWithheld } from '../../../member/model/dataset-identity.js';
import { ServeError } from '../../../member/model/errors.js';
import type { MemberName } from '../../../member/model/member-list.js';
import { noteTextsOf, type Report } from '../../../member/model/status-report.js';
import type { OutputPrinter } from '../output-printer.js';
import type { MemberClient } from './member-client.js';

const CHECK_MS = 200;
/** A long timeout, because the other members have to resynchronize first. */
const LIMIT_MS = 600_000;

/** @throws ServeError */
export async function separate(
  access: MemberClient,
  screen: OutputPrinter,
  member: MemberName,
): Promise<void> {
  await access.fetchReport(member, 'separate');
  const { list } = await untilReport(access, member, ({ phase }) => phase === 'running');
  screen.line(
    `${list.names.join(', ')} ${list.names.length === 1 ? 'is' : 'are'} a separate group now. \`vedette status ${member}\` shows whether it is available, or what it is waiting for.`,
  );
}

/** @throws ServeError */
export async function startEmpty(
  access: MemberClient,
  screen: OutputPrinter,
  member: MemberName,
): Promise<void> {
  await access.fetchReport(member, 'start-empty');
  const { group, identity } = await untilReport(access, member, ({ isReady }) => isReady);
  screen.line(
    isWithheld(group, identity)
      ? `The group has formed without those files, but still waits because of other evidence of data. See \`vedette status ${member}\`.`
      : 'The group serves clients now, without the other data. No file or backup was deleted.',
  );
}

export async function untilReport(
  access: MemberClient,
  member: MemberName,
  holds: (report: Report) => boolean,
): Promise<Report> {
  const { clock, timers } = access.machine;
  const endMs = clock.monotonicMs() + LIMIT_MS;
  for (;;) {
    const report = await access.fetchReport(member);
    if (holds(report)) return report;
    if (clock.monotonicMs() > endMs)
      throw new ServeError(
        'NO_ANSWER',
        `${member} did not finish within ${LIMIT_MS} ms. ${noteTextsOf(report).join(' ')}`,
      );
    await delay(timers, CHECK_MS);
  }
}
