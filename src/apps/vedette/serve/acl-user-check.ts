/**
 * Validates the `user` lines of `--config`. ACL rules name commands, so the check runs the server's executable, which has the command
 * table.
 */
import { textFromBytes } from '../../../base/resp/ascii.js';
import { MEMBER_COMMAND } from '../../../instance/administration/member-protocol.js';
import { ServeError } from '../../../member/model/errors.js';
import type { MemberSettings } from '../../../member/model/settings.js';
import type { LocalMachine } from './local-machine.js';

const INVALID_USER = /^(\S.*?):(\d+): Error in user declaration '(.*)': (.*)$/;

/** @throws ServeError */
export async function checkUserLines(
  machine: LocalMachine,
  { config: { path, hasUsers }, list, self }: MemberSettings,
): Promise<void> {
  // A witness gets its users from the other members.
  if (path === null || hasUsers !== true || list.witnesses.includes(self)) return;
  const problems: string[] = [];
  // Other findings do not apply, because the file is only a part of the server's configuration.
  const onLine = (line: string): void => {
    const match = INVALID_USER.exec(textFromBytes(line));
    if (match === null) return;
    const [, file, lineNumber, rule, reason] = match;
    // Only the server of a member has this command.
    if (new RegExp(`^[+-]${MEMBER_COMMAND}$`, 'i').test(rule)) return;
    problems.push(`${file}, line ${lineNumber}: Error in user declaration '${rule}': ${reason}`);
  };
  await new Promise((resolve) =>
    machine.startProgram('vedette-server', [path, '--port', '0', '--test-config'], {}, onLine, resolve),
  );
  if (problems.length > 0) throw new ServeError('BAD_SETTING', problems.join('\n'));
}
