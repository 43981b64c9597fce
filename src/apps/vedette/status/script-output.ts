/** The parts of the shell scripts that `vedette status` prints. */
import type { CliPrefixes } from '../../../operations/monitoring/hardening/hardening-script.js';
import { line } from '../../../operations/monitoring/model/advice/step.js';
import type { OutputPrinter } from '../output-printer.js';
import type { Access, TargetFlags } from '../target-flags.js';
import { COLUMNS, wrapText } from '../text-layout.js';

/** Each line gets its own `#`, because the text may quote another process. */
export function printComment(screen: OutputPrinter, text: string): void {
  for (const part of wrapText(text, COLUMNS - 2)) screen.line(screen.colors.dim(`# ${part}`));
}

/** vedette-cli reads the same variables as this command, so only the passwords on the command line are lost. With `-e` errors reach the shell. */
export function prefixesOf({ cli, target }: Access, flags: TargetFlags): CliPrefixes {
  const optionsOf = (values: Record<string, string | undefined>): string[] =>
    Object.entries(values).flatMap(([name, value]) => (value === undefined ? [] : [`--${name}`, value]));
  const server = [...cli, '-e', ...optionsOf({ user: flags.user, 'password-file': flags.passwordFile })];
  const ofSentinels = {
    'sentinel-user': flags.sentinelUser,
    'sentinel-password-file': flags.sentinelPasswordFile,
  };
  const hasPassword = [target.serverCredentials, target.sentinelCredentials].some(
    ({ password }) => password !== undefined,
  );
  return {
    server: line(server),
    sentinel: line([...server, ...optionsOf(ofSentinels)]),
    withoutLogin: line([...cli, '-e', ...(hasPassword ? ['--no-auth-warning', '-a', ''] : [])]),
  };
}
