/** Refuses client commands that would break a group of `vedette serve`. Each error says what to do instead. */
import { directiveNameOf } from '../../base/config/server-config.js';
import { scopeOf, wayToChange } from '../../base/config/scopes.js';
import { toLowerAscii, toUpperAscii } from '../../base/resp/ascii.js';
import type { Request } from '../../base/resp/request.js';
import { DEFAULT_USER } from '../../engine/server/acl/acl.js';
import type { Client } from '../../engine/server/clients/client.js';
import type { Command } from '../../engine/server/dispatch/command.js';
import { wayForDefaultUser } from './default-user.js';
import { FENCE, harmOf } from './harmful-values.js';
import { MEMBER_COMMAND, OWN_USER_PREFIX } from './protocol.js';

const CHANGE_THE_LIST = 'The members keep the group as their list says. Change --members.';
const MOVE_SLOTS = 'To move slots, use `vedette group rebalance`.';
const NO_MEMBER = 'Only members take part in elections. To add one, change --members.';

/** The commands that are always refused, each with advice on what to do instead. */
const WAYS: Readonly<Record<string, string>> = {
  [MEMBER_COMMAND]: 'Only the member of this server sends it.',
  'cluster|meet': CHANGE_THE_LIST,
  'cluster|forget': CHANGE_THE_LIST,
  'cluster|replicate': CHANGE_THE_LIST,
  'cluster|reset': CHANGE_THE_LIST,
  'cluster|flushslots': MOVE_SLOTS,
  'cluster|delslotsrange': MOVE_SLOTS,
};

export function isOwnPart({ isTrusted, user }: Client): boolean {
  return isTrusted || user.name.startsWith(OWN_USER_PREFIX);
}

/** The error for an administrative command of a client; null if it may run. */
export function refusalOf(client: Client, command: Command, request: Request): string | null {
  const way = WAYS[command.fullName] ?? wayForArguments(client, command, request);
  return way === null ? null : refusalWith(command, way);
}

export function refusalWith(command: Pick<Command, 'fullName'>, way: string): string {
  return `ERR ${toUpperAscii(command.fullName.replace('|', ' '))} is refused under \`vedette serve\`. ${way}`;
}

/** Hides the members' replication and cluster bus credentials, because with them a user could still reach the data after being deleted. */
export function isHiddenFrom(client: Client, directive: string): boolean {
  const name = directiveNameOf(directive);
  return (name === 'masterauth' || name === 'cluster-bus-secrets') && !client.isTrusted;
}

/**
 * How many of a command's changes concern group-wide users or directives.
 * @param args returns the arguments after the subcommand
 */
export function shareOfGroup(fullName: string, words: () => readonly string[]): 'none' | 'some' | 'all' {
  if (fullName === 'acl|setuser' || fullName === 'acl|deluser') return 'all';
  if (fullName !== 'config|set') return 'none';
  const names = pairsIn(words()).map(([name]) => name);
  if (!names.some(isOfGroup)) return 'none';
  return names.every(isOfGroup) ? 'all' : 'some';
}

/** Groups arguments into pairs of name and value. A missing last value is empty. */
export function pairsIn(words: readonly string[]): [name: string, value: string][] {
  return words.flatMap((word, at): [string, string][] => (at % 2 === 0 ? [[word, words[at + 1] ?? '']] : []));
}

export function isOfGroup(directive: string): boolean {
  const name = directiveNameOf(directive);
  return name !== null && scopeOf(name) === 'group';
}

function wayForArguments(client: Client, { fullName }: Command, request: Request): string | null {
  const { config } = client.server;
  switch (fullName) {
    case 'replicaof':
    case 'slaveof':
      return request.isWord(1, 'no')
        ? null
        : 'The members choose their master. To change it, send FAILOVER. To copy another server, use vedette migrate.';
    case 'failover':
      return config.values['min-replicas-to-acknowledge'] > 0
        ? null
        : 'No other member has a replica that is in sync. To add one, change --members.';
    case 'replconf':
      return pairsIn(request.texts(1)).some(([option]) => /^(group-member|prepare)$/i.test(option))
        ? NO_MEMBER
        : null;
    case 'psync':
      return request.count > 3 && request.isWord(3, 'failover') ? NO_MEMBER : null;
    case 'cluster|delslots':
      // DELSLOTS is allowed in a transaction, because `--cluster fix` assigns a slot's owner in a transaction that begins with it.
      return client.transaction === null ? MOVE_SLOTS : null;
    case 'acl|setuser':
      return request.text(2) === DEFAULT_USER
        ? wayForDefaultUser(client.server, request.texts(3))
        : wayForUsers([request.text(2)]);
    case 'acl|deluser':
      return wayForUsers(request.texts(2));
    case 'config|set':
      return wayForSettings(client, request.texts(2)) ?? wayForValues(client, request.texts(2));
    default:
      return null;
  }
}

function wayForUsers(names: readonly string[]): string | null {
  return names.some((name) => name.startsWith(OWN_USER_PREFIX))
    ? `The users ${OWN_USER_PREFIX}* belong to the members. To change their passwords, use \`vedette group rotate-secret\`.`
    : null;
}

function wayForSettings({ server: { config } }: Client, words: readonly string[]): string | null {
  const pairs = pairsIn(words);
  const names = pairs.map(([name]) => name);
  for (const [given, value] of pairs) {
    const name = directiveNameOf(given);
    const way = name === null ? null : wayToChange(name);
    if (name === null || way === null) continue;
    // Setting the current value is allowed, because tools do that to be sure of it, and it makes a server reload its certificates.
    const [[, present]] = config.get([name]);
    const isSame = toLowerAscii(value) === toLowerAscii(present);
    const isSameFile = !/-(file|dir)$/.test(name) || value === present;
    if (!isSame || !isSameFile || config.isSensitive(name))
      return `The members depend on ${name}. See ${way}.`;
  }
  return config.mayTakeTime(names) && names.some(isOfGroup)
    ? 'Set the directives of the group in a command of their own.'
    : null;
}

function wayForValues({ server: { config, acl } }: Client, words: readonly string[]): string | null {
  if (words.join(' ') === FENCE.join(' ')) return null;
  const values = { ...config.values };
  const changed = pairsIn(words).flatMap(([given, text]) => {
    const name = directiveNameOf(given);
    if (name === null || scopeOf(name) === 'member') return [];
    const parsed = config.parseValue(name, text);
    if ('refusal' in parsed || parsed.value === values[name]) return [];
    Object.assign(values, { [name]: parsed.value });
    return [name];
  });
  return (
    changed.map((name) => harmOf(name, values, !acl.defaultUser.isOpen)).find((harm) => harm !== null) ?? null
  );
}
