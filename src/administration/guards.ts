/** Refuses the commands of clients that would break a group of `vedette serve`. Each error names the right way. */
import { directiveNameOf } from '../config/server-config.js';
import { scopeOf, wayToChange } from '../config/scopes.js';
import { toLowerAscii, toUpperAscii } from '../resp/ascii.js';
import type { Request } from '../resp/request.js';
import type { Administration } from '../server/administration.js';
import type { Client } from '../server/clients/client.js';
import type { Command } from '../server/dispatch/command.js';
import { MEMBER_COMMAND, OWN_USER_PREFIX } from './protocol.js';

const CHANGE_THE_LIST = 'The members keep the group as their list says. Change --members.';
const OWN_SENTINEL = 'The member configures its sentinel. See --members and --down-after.';
const NO_MEMBER = 'Only members take part in elections. To add one, change --members.';

/** The way for each command that is refused with any arguments. */
const WAYS: Readonly<Record<string, string>> = {
  [MEMBER_COMMAND]: 'Only the member of this server sends it.',
  'cluster|meet': CHANGE_THE_LIST,
  'cluster|forget': CHANGE_THE_LIST,
  'cluster|replicate': CHANGE_THE_LIST,
  'cluster|reset': CHANGE_THE_LIST,
  'cluster|flushslots': 'To move slots, use `vedette group rebalance`.',
  'sentinel|monitor': OWN_SENTINEL,
  'sentinel|remove': OWN_SENTINEL,
  'sentinel|set': OWN_SENTINEL,
  'sentinel|simulate-failure': OWN_SENTINEL,
};

export function isOwnPart({ isTrusted, user }: Client): boolean {
  return isTrusted || user.name.startsWith(OWN_USER_PREFIX);
}

/** The error for an administrative command of a client; null if it may run. */
export function refusalOf(client: Client, command: Command, request: Request): string | null {
  const way = WAYS[command.fullName] ?? wayForArguments(client, command, request);
  if (way === null) return null;
  return `ERR ${toUpperAscii(command.fullName.replace('|', ' '))} is refused under \`vedette serve\`. ${way}`;
}

/** With the members' login for replicas, a user could read all data after it was deleted. */
export function isHiddenFrom(client: Client, directive: string): boolean {
  return directiveNameOf(directive) === 'masterauth' && !isOwnPart(client);
}

/** Whether a command changes a user or a directive of the group. */
export function changesGroup({ fullName }: Command, request: Request): boolean {
  if (fullName === 'acl|setuser' || fullName === 'acl|deluser') return true;
  return fullName === 'config|set' && request.texts(2).some((word, at) => at % 2 === 0 && isOfGroup(word));
}

export function isOfGroup(directive: string): boolean {
  const name = directiveNameOf(directive);
  return name !== null && scopeOf(name) === 'group';
}

/** A sentinel has no user or setting of the group. */
export const SENTINEL_GUARD: Administration = {
  intercept: (client, command, request) =>
    command.isAdmin && !isOwnPart(client) && (refusalOf(client, command, request) ?? false),
  hides: () => false,
  acknowledge: (_client, _kind, _names, writeReply) => writeReply(),
};

function wayForArguments(client: Client, { fullName }: Command, request: Request): string | null {
  const { config, mode } = client.server;
  switch (fullName) {
    case 'replicaof':
    case 'slaveof':
      return request.isWord(1, 'no')
        ? null
        : 'The members choose their master. To change it, send FAILOVER. To copy another server, start a new group with --replicate-from.';
    case 'failover':
      return config.values['min-replicas-to-acknowledge'] > 0
        ? null
        : 'No other member has a copy that counts. To add one, change --members.';
    case 'replconf':
      return request.texts(1).some((word, at) => at % 2 === 0 && /^(group-member|prepare)$/i.test(word))
        ? NO_MEMBER
        : null;
    case 'psync':
      return request.count > 3 && request.isWord(3, 'failover') ? NO_MEMBER : null;
    case 'acl|setuser':
    case 'acl|deluser':
      if (mode === 'sentinel') return 'Send it to the port for clients.';
      return wayForUsers(fullName === 'acl|setuser' ? [request.text(2)] : request.texts(2));
    case 'config|set':
      return wayForSettings(client, request.texts(2));
    case 'sentinel|config':
      return request.count > 2 && request.isWord(2, 'set') ? OWN_SENTINEL : null;
    case 'sentinel|debug':
      return request.count > 2 ? OWN_SENTINEL : null;
    default:
      return null;
  }
}

function wayForUsers(names: readonly string[]): string | null {
  if (names.includes('default'))
    return 'Backups and `vedette status` log in as the user default. Change its password in --password-file, and give applications users of their own.';
  return names.some((name) => name.startsWith(OWN_USER_PREFIX))
    ? `The users ${OWN_USER_PREFIX}* belong to the members. To change their passwords, use \`vedette group rotate-secret\`.`
    : null;
}

function wayForSettings({ server: { config } }: Client, words: readonly string[]): string | null {
  const names = words.filter((_, at) => at % 2 === 0);
  for (const [index, given] of names.entries()) {
    const name = directiveNameOf(given);
    const way = name === null ? null : wayToChange(name);
    if (name === null || way === null) continue;
    // Tools set the present value to be sure of it, and that makes a server read its certificates again.
    const [[, present]] = config.get([name]);
    const isSame = toLowerAscii(words[2 * index + 1] ?? '') === toLowerAscii(present);
    const isSameFile = !/-(file|dir)$/.test(name) || words[2 * index + 1] === present;
    if (!isSame || !isSameFile || config.isSensitive(name))
      return `The members depend on ${name}. See ${way}.`;
  }
  return config.mayTakeTime(names) && names.some(isOfGroup)
    ? 'Set the directives of the group in a command of their own.'
    : null;
}
