/**
 * Recognizes the errors that the fence of a migration causes at its source. Each proves that its command has had no effect. A client may
 * also have earned it without a fence, so it counts as a refusal only if the route has changed since the link was opened.
 */
import { toLowerAscii } from '../../base/resp/ascii.js';
import { isBlocking, Kind } from '../commands/kinds.js';
import { isScriptCall, UNBLOCKED_BY_CLIENT, type RefusalClassifier } from '../commands/retryable-errors.js';
import { argumentsOf } from '../framing/command-scanner.js';
import { beginningOf } from '../framing/reply-scanner.js';

/** The denial of the command itself. That of a script's command names another one, and may follow a write. */
const DENIED_COMMAND = /^-NOPERM .*? to run the '([^'|]+)/;
const DENIED_CHANNEL = /^-NOPERM .*? to access (?:one of the channels|the '.*' channel|a channel)/;
const NO_REPLICAS = /^-(?:EXECABORT Transaction discarded because of: -?)?NOREPLICAS /;
/** The server adds this to an error that a script has got from a command, and not returned by itself. */
const RAISED_IN_SCRIPT = / script: \w+, on @user_/;

export function mayComeFromFence(
  kind: Kind,
  command: Buffer,
  reply: Buffer,
  refusals: RefusalClassifier,
): boolean {
  const text = beginningOf(reply);
  if (NO_REPLICAS.test(text))
    // The fence cannot change during a script, so it has refused the first write.
    return !isScriptCall(kind, command) || (RAISED_IN_SCRIPT.test(text) && !refusals.mayPublish(command));
  // A cutover ends the blocked commands that have passed the fence.
  if (isBlocking(kind) && text.startsWith(UNBLOCKED_BY_CLIENT)) return true;
  if (kind === Kind.Publish || kind === Kind.Subscription) return DENIED_CHANNEL.test(text);
  // The fence leaves these commands alone, and libraries try them on each new connection.
  if (kind === Kind.Other || kind >= Kind.Multi || command.length === 0) return false;
  return DENIED_COMMAND.exec(text)?.[1] === toLowerAscii(argumentsOf(command, 1)[0]);
}
