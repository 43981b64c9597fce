/** The reply of the HELP subcommands. */
import { toUpperAscii } from '../../base/resp/ascii.js';
import type { Client } from '../server/clients/client.js';

/**
 * Writes the help of a container command, with the first and last lines that Redis adds.
 * @param lines pairs of a subcommand's usage and its description
 */
export function writeHelp(
  client: Client,
  container: string,
  lines: readonly (readonly [usage: string, effect: string])[],
): void {
  const { reply } = client;
  reply.arrayHeader(3 + lines.length * 2);
  const name = toUpperAscii(container);
  reply.simple(`${name} <subcommand> [<arg> [value] [opt] ...]. Subcommands are:`);
  for (const [usage, effect] of lines) {
    reply.simple(usage);
    reply.simple(`    ${effect}`);
  }
  reply.simple('HELP');
  reply.simple('    Print this help.');
}
