/** Refuses the calls that have stalled a server of the group for too long, so that a retry cannot stall the next one. */
import { toLowerAscii } from '../../base/resp/ascii.js';
import type { Request } from '../../base/resp/request.js';
import type { Client } from '../../engine/server/clients/client.js';
import {
  commandDigest,
  familyDigest,
  isEval,
  textDigest,
  withScript,
} from '../../engine/server/dispatch/command-digest.js';
import type { Command } from '../../engine/server/dispatch/command.js';
import { QUICK_REQUEST_BYTES } from '../../engine/server/dispatch/dispatcher.js';
import type { QuarantinedCall } from './member-protocol.js';

type Digests = Pick<QuarantinedCall, 'digest' | 'family'>;

const ADVICE = 'Split the work, or raise --busy-timeout.';

/**
 * The error for a quarantined call; null for any other. Retries often differ in a timestamp or token, so if two calls of the same script or
 * command (a *family*) are quarantined, all its calls are refused.
 */
export function quarantineRefusal(
  calls: readonly QuarantinedCall[],
  client: Client,
  command: Command,
  request: Request,
): string | null {
  if (client.isTrusted) return null;
  const isQueued = client.transaction !== null && command.isQueued;
  const checksFamily = calls.length > 1 && mayRefuseFamily(command, request);
  let digests: Digests | undefined;
  let sameFamilyCall: QuarantinedCall | undefined;
  for (const call of calls) {
    if (call.isTentative && client.server.role !== 'master') continue;
    const checksCall =
      !isQueued && (call.command === command.fullName || (isEval(call.command) && isEval(command.name)));
    if (!checksCall && !checksFamily) continue;
    digests ??= digestsOf(client, command, request);
    if (checksCall && digests.digest === call.digest)
      return (
        `STALLED The command was not executed: the same call has blocked a server for longer than ${call.setting}, ` +
        `so it is refused for ${call.durationSeconds} seconds. ${ADVICE}`
      );
    if (!checksFamily || digests.family !== call.family) continue;
    sameFamilyCall ??= call;
    // The two calls must differ, because one call may have stalled several shards.
    if (sameFamilyCall.digest !== call.digest)
      return (
        `STALLED The command was not executed: two calls of the same script or command have blocked a server for longer than ${call.setting}, ` +
        `so it is refused with any arguments for up to ${call.durationSeconds} seconds. ${ADVICE}`
      );
  }
  return null;
}

/** Refusing every transaction, or every ordinary GET or SADD, would be an outage in itself. */
function mayRefuseFamily(command: Command, request: Request): boolean {
  return command.isTimedInRuns ? request.end - request.start > QUICK_REQUEST_BYTES : command.name !== 'exec';
}

function digestsOf(client: Client, command: Command, request: Request): Digests {
  const userDigest = textDigest(client.user.name);
  const digest = commandDigest(userDigest, client, command, request);
  const family = familyDigest(userDigest, command, request);
  if (!isEval(command.name)) return { digest, family };
  const script = request.text(1);
  const { hash } = client.server.platform;
  const sha = command.name.startsWith('evalsha') ? toLowerAscii(script) : hash.sha1(script).toString('hex');
  return { digest: withScript(digest, sha), family: withScript(family, sha) };
}
