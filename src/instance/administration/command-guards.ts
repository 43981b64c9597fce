/** Refuses client commands that would break a group of `vedette serve`. Each error says what to do instead. */
import { directiveNameOf } from '../../base/config/server-config.js';
import { scopeOf, wayToChange } from '../../base/config/scopes.js';
import { toLowerAscii, toUpperAscii } from '../../base/resp/ascii.js';
import type { Request } from '../../base/resp/request.js';
import { DEFAULT_USER } from '../../engine/server/acl/acl.js';
import type { Client } from '../../engine/server/clients/client.js';
import type { Command } from '../../engine/server/dispatch/command.js';
import { adviceForDefaultUser } from './default-user.js';
import { FENCE, harmOf } from './unsafe-config-values.js';
import { MEMBER_COMMAND, INTERNAL_USER_PREFIX } from './member-protocol.js';

const CHANGE_MEMBERS_ADVICE = 'The members keep the group as their list says. Change --members.';
const MOVE_SLOTS_ADVICE = 'To move slots, use `vedette group rebalance`.';
const MEMBERS_ONLY_ADVICE = 'Only members take part in elections. To add one, change --members.';

/** The commands that are always refused. */
const ADVICE_BY_COMMAND: Readonly<Record<string, string>> = {
  [MEMBER_COMMAND]: 'Only the member of this server sends it.',
  'cluster|meet': CHANGE_MEMBERS_ADVICE,
  'cluster|forget': CHANGE_MEMBERS_ADVICE,
  'cluster|replicate': CHANGE_MEMBERS_ADVICE,
  'cluster|reset': CHANGE_MEMBERS_ADVICE,
  'cluster|flushslots': MOVE_SLOTS_ADVICE,
  'cluster|delslotsrange': MOVE_SLOTS_ADVICE,
};

export function isInternalClient({ isTrusted, user }: Client): boolean {
  return isTrusted || user.name.startsWith(INTERNAL_USER_PREFIX);
}

export function refusalOf(client: Client, command: Command, request: Request): string | null {
  const advice = ADVICE_BY_COMMAND[command.fullName] ?? adviceForArguments(client, command, request);
  return advice === null ? null : refusalWith(command, advice);
}

export function refusalWith(command: Pick<Command, 'fullName'>, advice: string): string {
  return `ERR ${toUpperAscii(command.fullName.replace('|', ' '))} is refused under \`vedette serve\`. ${advice}`;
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
export function groupWideShare(fullName: string, args: () => readonly string[]): 'none' | 'some' | 'all' {
  if (fullName === 'acl|setuser' || fullName === 'acl|deluser') return 'all';
  if (fullName !== 'config|set') return 'none';
  const names = pairsIn(args()).map(([name]) => name);
  if (!names.some(isGroupWide)) return 'none';
  return names.every(isGroupWide) ? 'all' : 'some';
}

/** A missing last value is empty. */
export function pairsIn(args: readonly string[]): [name: string, value: string][] {
  return args.flatMap((arg, at): [string, string][] => (at % 2 === 0 ? [[arg, args[at + 1] ?? '']] : []));
}

export function isGroupWide(directive: string): boolean {
  const name = directiveNameOf(directive);
  return name !== null && scopeOf(name) === 'group';
}

function adviceForArguments(client: Client, { fullName }: Command, request: Request): string | null {
  const { config } = client.server;
  switch (fullName) {
    case 'replicaof':
    case 'slaveof':
      return request.isWord(1, 'no')
        ? null
        : 'The members choose their master. To change it, send FAILOVER. To copy another server, use vedette migrate.';
    case 'failover':
      return config.isDurable
        ? null
        : 'No other member has a replica that is in sync. To add one, change --members.';
    case 'replconf':
      return pairsIn(request.texts(1)).some(([option]) => /^(group-member|prepare)$/i.test(option))
        ? MEMBERS_ONLY_ADVICE
        : null;
    case 'psync':
      return request.count > 3 && request.isWord(3, 'failover') ? MEMBERS_ONLY_ADVICE : null;
    case 'cluster|delslots':
      // DELSLOTS is allowed in a transaction, because `--cluster fix` assigns a slot's owner in a transaction that begins with it.
      return client.transaction === null ? MOVE_SLOTS_ADVICE : null;
    case 'acl|setuser':
      return request.text(2) === DEFAULT_USER
        ? adviceForDefaultUser(client.server, request.texts(3))
        : adviceForUsers([request.text(2)]);
    case 'acl|deluser':
      return adviceForUsers(request.texts(2));
    case 'config|set':
      return adviceForSettings(client, request.texts(2)) ?? adviceForValues(client, request.texts(2));
    default:
      return null;
  }
}

function adviceForUsers(names: readonly string[]): string | null {
  return names.some((name) => name.startsWith(INTERNAL_USER_PREFIX))
    ? `The users ${INTERNAL_USER_PREFIX}* belong to the members. To change their passwords, use \`vedette group rotate-secret\`.`
    : null;
}

function adviceForSettings({ server: { config } }: Client, args: readonly string[]): string | null {
  const pairs = pairsIn(args);
  const names = pairs.map(([name]) => name);
  for (const [given, value] of pairs) {
    const name = directiveNameOf(given);
    const advice = name === null ? null : wayToChange(name);
    if (name === null || advice === null) continue;
    // Setting the current value is allowed, because tools do that to be sure of it, and it makes a server reload its certificates.
    const [[, present]] = config.get([name]);
    const isSame = toLowerAscii(value) === toLowerAscii(present);
    const isSameFile = !/-(file|dir)$/.test(name) || value === present;
    if (!isSame || !isSameFile || config.isSensitive(name))
      return `The members depend on ${name}. See ${advice}.`;
  }
  return config.mayBeAsync(names) && names.some(isGroupWide)
    ? 'Set the directives of the group in a command of their own.'
    : null;
}

function adviceForValues({ server: { config, acl } }: Client, args: readonly string[]): string | null {
  if (args.join(' ') === FENCE.join(' ')) return null;
  const values = { ...config.values };
  const changed = pairsIn(args).flatMap(([given, text]) => {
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
