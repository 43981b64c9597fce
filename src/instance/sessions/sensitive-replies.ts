/** Identifies the replies that may contain secrets. A session never stores them, because its records reach replicas, AOFs and snapshots. */
import type { Command } from '../../engine/server/dispatch/command.js';

/** These commands change nothing, and their replies do not depend on the dataset. A proxy can send them again. */
const REPEATABLE: ReadonlySet<string> = new Set([
  'config|get',
  'client|list',
  'slowlog|get',
  'commandlog|get',
  ...['cat', 'dryrun', 'genpass', 'getuser', 'list', 'users', 'whoami'].map((name) => `acl|${name}`),
]);
/** A status or an integer reply, which cannot contain a secret. */
const HARMLESS_REPLY = /^(?:\+[A-Za-z ]+|:-?\d+)\r\n$/;
export const MAX_HARMLESS_REPLY_BYTES = 64;

/** @param command undefined if the server does not know it. The error for such a command repeats its arguments. */
export function mayRevealSecret(command: Command | undefined): boolean {
  if (command === undefined || command.isAdmin) return true;
  return command.parent?.name === 'acl' || command.name === 'auth' || command.name === 'hello';
}

export function isRepeatable(command: Command | undefined): boolean {
  return command === undefined || REPEATABLE.has(command.fullName);
}

export function isHarmless(reply: string): boolean {
  return HARMLESS_REPLY.test(reply);
}
