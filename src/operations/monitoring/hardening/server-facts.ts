/** Queries a server for what the steps of `vedette status --harden` depend on, beyond the responses of a survey. The commands only read. */
import { ReplyError } from '../../../client/reply.js';
import { bytesFromText } from '../../../base/resp/ascii.js';
import { fieldsOfMap, printable, type Fields } from '../../../client/printable-text.js';
import type { InstanceProbe } from '../reading/instance-probe.js';
import { usersOfSentinels } from '../reading/acl-permission-queries.js';

/** The commands that a user may lack, by the rule that allows them. */
const COMMANDS = {
  '+ping': ['PING'],
  '+psync': ['PSYNC', '?', '-1'],
  '+replconf': ['REPLCONF', 'ACK', '0'],
  '+role': ['ROLE'],
  '+failover': ['FAILOVER'],
};

export type AclRule = keyof typeof COMMANDS;

export interface Permission {
  /** The user with which the sentinels log in; null if the server does not show it. */
  readonly user: string | null;
  readonly rule: AclRule;
  readonly state: 'granted' | 'missing' | 'unknown';
}

export interface ServerFacts {
  /** The values of `appendfsync` and `aclfile`. */
  readonly settings: Fields;
  readonly ofSentinels: readonly Permission[];
  /** The permissions of the user with which the other servers log in. */
  readonly ofPeers: readonly Permission[];
}

export async function queryServerFacts(
  probe: InstanceProbe,
  peerUsers: readonly string[],
): Promise<ServerFacts> {
  const request = (args: readonly string[]) => probe.requestIfAllowed(args);
  const settings = new Map<string, string>();
  // Before Redis 7 the command takes one name.
  for (const name of ['appendfsync', 'aclfile']) {
    const reply = await request(['CONFIG', 'GET', name]);
    if (Array.isArray(reply)) settings.set(name, fieldsOfMap(reply).get(name) ?? '');
  }
  const list = await request(['ACL', 'LIST']);
  const lines = Array.isArray(list) ? list.map((line) => printable(String(line)).split(' ')) : [];
  const permissionOf = async (user: string, rule: AclRule): Promise<Permission> => {
    // Redis 6 has no ACL DRYRUN.
    const rules = lines.find((fields) => fields[1] === user) ?? [];
    if (rules.includes('+@all') && !rules.some((field) => field.startsWith('-')))
      return { user, rule, state: 'granted' };
    const reply = await request(['ACL', 'DRYRUN', bytesFromText(user), ...COMMANDS[rule]]);
    return {
      user,
      rule,
      state: typeof reply !== 'string' ? 'unknown' : reply === 'OK' ? 'granted' : 'missing',
    };
  };
  const isNode = probe.options.kind === 'node';
  const peerRules: AclRule[] = ['+ping', '+psync', '+replconf', ...(isNode ? (['+role'] as const) : [])];
  const ofPeers = await Promise.all(
    peerUsers.flatMap((user) => peerRules.map((rule) => permissionOf(user, rule))),
  );
  const hasNoAcl = list instanceof ReplyError && list.message.includes('unknown command');
  if (isNode || hasNoAcl) return { settings, ofSentinels: [], ofPeers };
  const users = new Set(
    (await usersOfSentinels({ request }, probe.reading?.response?.checks.rights?.users ?? null)).values(),
  );
  const ofSentinels: Permission[] =
    users.size === 0
      ? [{ user: null, rule: '+failover', state: 'unknown' }]
      : await Promise.all([...users].map((user) => permissionOf(user, '+failover')));
  return { settings, ofSentinels, ofPeers };
}
