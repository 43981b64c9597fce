/**
 * `vedette group changes` and `vedette group rotate-secret`. They talk to the member process, so they work even while its server refuses
 * every login.
 */
import { subjectOf } from '../../../instance/administration/config-changes.js';
import { directiveNameOf } from '../../../base/config/server-config.js';
import { bytesFromText } from '../../../base/resp/ascii.js';
import { ServeError } from '../../../member/model/errors.js';
import type { MemberName } from '../../../member/model/member-list.js';
import type { Report } from '../../../member/model/status-report.js';
import { majorityOf } from '../../../failover/voting/vote-count.js';
import type { OutputPrinter } from '../output-printer.js';
import type { MemberClient } from './member-client.js';
import { untilReport } from './admin-commands.js';

/** @throws ServeError */
export async function changes(
  access: MemberClient,
  screen: OutputPrinter,
  member: MemberName,
  { revert, revertUser }: { readonly revert?: string; readonly revertUser?: string },
): Promise<void> {
  const subjects = [
    ...(revert === undefined ? [] : [subjectOf('setting', directiveNameOf(revert) ?? revert)]),
    ...(revertUser === undefined ? [] : [subjectOf('user', revertUser)]),
  ];
  for (const subject of subjects) {
    await access.request(member, 'revert', bytesFromText(subject));
    screen.line(`Reverted the ${subject} to match --config.`);
  }
  if (subjects.length > 0) return;
  const { changes: listed = [], report } = await access.request(member, 'list-changes');
  if (listed.length === 0) screen.line('No user or setting differs from --config.');
  for (const { subject, value, inFile } of listed)
    screen.line(`${subject}: ${value}${inFile === null ? '' : ` (--config: ${inFile})`}`);
  if (mayLackChanges(report))
    screen.line(
      `Warning: ${member} cannot reach a majority of the members, so this list may be incomplete. Ask another member.`,
    );
}

function mayLackChanges({ access, list, reachedRuns }: Report): boolean {
  const reached = reachedRuns.filter(({ name }) => list.names.includes(name));
  return access?.isInformed !== true || reached.length + 1 < majorityOf(list.names.length);
}

/** @throws ServeError */
export async function rotateSecret(
  access: MemberClient,
  screen: OutputPrinter,
  member: MemberName,
): Promise<void> {
  await beginRotation(access, member);
  await untilReport(
    access,
    member,
    ({ access: localReport }) =>
      localReport?.isChangingSecret === false && localReport.appliedKeyring === localReport.keyring,
  );
  screen.line("Rotated the members' secret. The previous one is no longer accepted.");
}

/** Begins a new rotation after a running one, whose new secret may have leaked already. @throws ServeError */
async function beginRotation(access: MemberClient, member: MemberName): Promise<void> {
  for (;;) {
    const before = await untilReport(
      access,
      member,
      ({ access: localReport }) => localReport?.isChangingSecret === false,
    );
    try {
      await access.fetchReport(member, 'rotate-secret');
      return;
    } catch (error) {
      if (!(error instanceof ServeError) || error.code !== 'REFUSED') throw error;
      // The group may have begun another rotation between the report and the command.
      if ((await access.fetchReport(member)).access?.keyring === before.access?.keyring) throw error;
    }
  }
}
