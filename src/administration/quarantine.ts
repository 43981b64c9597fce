/** Refuses the calls that have stalled a server of the group for too long, so that a retry cannot stall the next one. */
import { toLowerAscii } from '../resp/ascii.js';
import type { Request } from '../resp/request.js';
import type { Client } from '../server/clients/client.js';
import { commandDigest, isEval, withScript } from '../server/dispatch/command-digest.js';
import type { Command } from '../server/dispatch/command.js';
import type { QuarantinedCall } from './protocol.js';

/** The error for a quarantined call; null for any other. */
export function quarantineRefusal(
  calls: readonly QuarantinedCall[],
  client: Client,
  command: Command,
  request: Request,
): string | null {
  if (client.isTrusted || (client.transaction !== null && command.isQueued)) return null;
  let digest: number | undefined;
  for (const call of calls) {
    if (call.command !== command.fullName && !(isEval(call.command) && isEval(command.name))) continue;
    if (call.isTentative && client.server.role !== 'master') continue;
    digest ??= digestOf(client, command, request);
    if (digest !== call.digest) continue;
    return (
      `STALLED The command was not executed: the same call has blocked a server for longer than ${call.setting}, ` +
      `so it is refused for ${call.durationSeconds} seconds. Split the work, or raise --busy-timeout.`
    );
  }
  return null;
}

function digestOf(client: Client, command: Command, request: Request): number {
  const digest = commandDigest(client, command, request);
  if (!isEval(command.name)) return digest;
  const script = request.text(1);
  const { hash } = client.server.platform;
  return withScript(
    digest,
    command.name.startsWith('evalsha') ? toLowerAscii(script) : hash.sha1(script).toString('hex'),
  );
}
