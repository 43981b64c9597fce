/** Asks a server what its users may do: clients, replicas, and the sentinels that cannot check that themselves. */
import { elementsOf, ReplyError, type Reply } from '../../../client/reply.js';
import type { CheckResult } from '../../../failover/failover-checks.js';
import type { Platform } from '../../../base/platform/platform.js';
import { bytesFromText } from '../../../base/resp/ascii.js';
import {
  fieldsOfMap,
  numberIn,
  splitAddress,
  printable,
  printableLines,
  type Fields,
} from '../../../client/printable-text.js';
import type { ProbeOptions } from './probe-options.js';
import type { Facts } from './instance-queries.js';
import type { Refusals, Rejection, Permissions, Subscriber, User } from './instance-responses.js';

/** Sends commands to test permissions. Both methods resolve to the error if the connection fails. */
export interface CommandProber {
  request(args: readonly string[]): Promise<Reply | Error>;
  /** Queues a command in a transaction and discards it. Null if this program may not do that. */
  queue(args: readonly string[]): Promise<Reply | Error>;
}

/** The commands with which a stock sentinel promotes a replica. It sends those after INFO in one transaction. */
const PROMOTION = [
  ['INFO'],
  ['SLAVEOF', 'NO', 'ONE'],
  ['CONFIG', 'REWRITE'],
  ['CLIENT', 'KILL', 'TYPE', 'normal'],
  ['EXEC'],
];
/** The arguments after the key of one write for each kind of value. */
const WRITES = {
  SET: ['v'],
  HSET: ['f', 'v'],
  LPUSH: ['v'],
  SADD: ['v'],
  ZADD: ['0', 'v'],
  XADD: ['*', 'f', 'v'],
  INCR: [],
};
const MAX_USERS_TRIED = 16;
/** Sentinels and replicas repeat a refused command every second or two, so an older entry of ACL LOG is history. */
const MAX_REJECTION_AGE_SECONDS = 5;
const SUBSCRIPTION_NAME = / name=sentinel-(\w{8})-pubsub /;
const REJECTIONS_READ = 16;
/** CLIENT LIST would delay the clients of a server with more connections. */
const MAX_LISTED_CLIENTS = 1000;

export async function queryPermissions(
  prober: CommandProber,
  { info, settings }: Facts,
  { kind, credentials }: Pick<ProbeOptions, 'kind' | 'credentials'>,
  hash: Platform['hash'],
): Promise<Permissions> {
  const [list, control] = await Promise.all([
    prober.request(['ACL', 'LIST']),
    prober.request(['ACL', 'DRYRUN', 'default', 'PING']),
  ]);
  const lines = Array.isArray(list) ? list.map((line) => printable(String(line)).split(' ')) : null;
  const enabled = lines?.filter((tokens) => tokens[2] === 'on') ?? null;
  const users = enabled && new Map(enabled.map((tokens) => [tokens[1], userOf(tokens)]));
  const hasDryRun = typeof control === 'string';
  const isReplica = info.get('role') !== 'master';
  const ofSentinels = new Map<string, Refusals>();
  if (isReplica && kind === 'server') {
    const byUser = new Map<string, Refusals | null>();
    for (const [sentinel, user] of await usersOfSentinels(prober, users)) {
      const isCurrentUser = user === (credentials.username ?? 'default');
      if (!byUser.has(user) && (hasDryRun || isCurrentUser))
        byUser.set(user, await refusalsOf(prober, user, hasDryRun));
      const refusals = byUser.get(user);
      if (refusals) ofSentinels.set(sentinel, refusals);
    }
  }
  const masterauthHash = hash.sha256Hex(bytesFromText(settings.get('masterauth') ?? ''));
  const subscribers = isReplica || kind !== 'server' ? null : await querySubscribers(prober, info);
  const common = {
    users,
    ofSentinels,
    masterauthHash,
    subscribers,
    rejections: await queryRejections(prober, info),
  };
  if (!hasDryRun) return { hasWriter: null, servesReplicas: null, ...common };
  const follower = settings.has('masteruser') ? settings.get('masteruser') || 'default' : null;
  return {
    ...common,
    hasWriter: enabled && (await hasWriter(prober, enabled)),
    servesReplicas: follower === null ? null : await mayRun(prober, follower, ['PSYNC', '?', '-1']),
  };
}

/** The user with which a sentinel logs in at the others, if it is known to refuse that user's vote requests; otherwise undefined. */
export async function queryUserWithoutVote(
  prober: CommandProber,
  { info }: Facts,
  { credentials }: Pick<ProbeOptions, 'credentials'>,
): Promise<string | undefined> {
  // A user with only the documented permissions must not fill the ACL LOG of a sentinel that has no such problem.
  if (credentials.username !== undefined && !numberIn(info, 'acl_access_denied_cmd')) return undefined;
  const reply = await prober.request(['SENTINEL', 'CONFIG', 'GET', 'sentinel-user']);
  const user = Array.isArray(reply) ? fieldsOfMap(reply).get('sentinel-user') : undefined;
  if (!user) return undefined;
  const request = ['SENTINEL', 'IS-MASTER-DOWN-BY-ADDR', '127.0.0.1', '0', '0', '*'];
  const response = await prober.request(['ACL', 'DRYRUN', bytesFromText(user), ...request]);
  return typeof response === 'string' && response !== 'OK' ? user : undefined;
}

async function querySubscribers(prober: CommandProber, info: Fields): Promise<Subscriber[] | null> {
  if ((numberIn(info, 'connected_clients') ?? 0) > MAX_LISTED_CLIENTS) return null;
  const list = await prober.request(['CLIENT', 'LIST', 'TYPE', 'pubsub']);
  if (typeof list !== 'string') return null;
  return printableLines(list).flatMap((line) => {
    const id = SUBSCRIPTION_NAME.exec(line)?.[1];
    return id === undefined ? [] : { id, host: hostIn(line) };
  });
}

/** Reads ACL LOG, but only after the server has counted ACL errors, because the documented permissions do not include it. */
async function queryRejections(prober: CommandProber, info: Fields): Promise<Rejection[]> {
  if (!info.has('errorstat_NOPERM') && !info.has('errorstat_WRONGPASS')) return [];
  const log = await prober.request(['ACL', 'LOG', String(REJECTIONS_READ)]);
  return (Array.isArray(log) ? elementsOf(log) : []).flatMap((entry) => {
    const fields = fieldsOfMap(entry);
    const [reason, object, user, client] = ['reason', 'object', 'username', 'client-info'].map(
      (name) => fields.get(name) ?? '',
    );
    if ((numberIn(fields, 'age-seconds') ?? Infinity) > MAX_REJECTION_AGE_SECONDS) return [];
    const clientName = / name=(\S*)/.exec(client)?.[1] ?? '';
    return { reason, object, user, count: numberIn(fields, 'count') ?? 1, host: hostIn(client), clientName };
  });
}

/** @param client a line of CLIENT LIST */
function hostIn(client: string): string {
  return splitAddress(/ addr=(\S+)/.exec(client)?.[1] ?? ':0').host;
}

function userOf(tokens: readonly string[]): User {
  return {
    needsPassword: !tokens.includes('nopass'),
    passwordHashes: tokens.filter((token) => token.startsWith('#')).map((token) => token.slice(1)),
  };
}

/** ACL DRYRUN replies with a text if the user lacks a permission, and with an error if the user or the command does not exist. */
async function mayRun(
  prober: CommandProber,
  user: string,
  command: readonly string[],
): Promise<boolean | null> {
  const reply = await prober.request(['ACL', 'DRYRUN', bytesFromText(user), ...command]);
  return typeof reply === 'string'
    ? reply === 'OK'
    : reply instanceof ReplyError && reply.code === 'ERR'
      ? false
      : null;
}

async function hasWriter(
  prober: CommandProber,
  users: readonly (readonly string[])[],
): Promise<boolean | null> {
  for (const tokens of users.slice(0, MAX_USERS_TRIED)) {
    const patterns = tokens.flatMap((token) => /^\(?(?:%R?W)?~(.*?)\)?$/.exec(token)?.[1] ?? []);
    // A key pattern matches its own text, unless it has `[` or a backslash.
    if (patterns.some((pattern) => /[[\\]/.test(pattern))) return null;
    for (const key of patterns.map(bytesFromText)) {
      for (const [name, rest] of Object.entries(WRITES)) {
        const isAllowed = await mayRun(prober, tokens[1], [name, key, ...rest]);
        if (isAllowed !== false) return isAllowed;
      }
    }
  }
  return users.length > MAX_USERS_TRIED ? null : false;
}

/** Sentinels name their subscriptions after their ids, if they may. */
export async function usersOfSentinels(
  prober: Pick<CommandProber, 'request'>,
  users: Permissions['users'],
): Promise<Map<string, string>> {
  if (users?.size === 1) return new Map([['', [...users.keys()][0]]]);
  const list = await prober.request(['CLIENT', 'LIST', 'TYPE', 'pubsub']);
  const bySentinel = new Map<string, string>();
  const unnamed = new Set<string>();
  for (const line of typeof list === 'string' ? printableLines(list) : []) {
    const user = / user=(\S+)/.exec(line)?.[1] ?? 'default';
    const id = SUBSCRIPTION_NAME.exec(line)?.[1];
    if (id !== undefined) bySentinel.set(id, user);
    else if (/ name= .* sub=1 psub=0 /.test(line)) unnamed.add(user);
  }
  return unnamed.size === 1 ? bySentinel.set('', [...unnamed][0]) : bySentinel;
}

/** Without ACL DRYRUN, which Redis has since version 7, the commands are queued by this program, which has the same user. */
async function refusalsOf(prober: CommandProber, user: string, hasDryRun: boolean): Promise<Refusals | null> {
  const refusals = new Map<string, CheckResult>();
  for (const command of PROMOTION) {
    const [name] = command;
    if (name === 'EXEC' && !hasDryRun) continue;
    const reply = await (hasDryRun
      ? prober.request(['ACL', 'DRYRUN', bytesFromText(user), ...command])
      : prober.queue(command));
    if (reply === 'OK' || reply === 'QUEUED') continue;
    if (reply instanceof ReplyError && reply.code === 'ERR')
      refusals.set(name, { code: 'unknown-command', reason: `it has no command ${name}` });
    else if (typeof reply === 'string' || (reply instanceof ReplyError && reply.code === 'NOPERM'))
      refusals.set(name, { code: 'denied', reason: `the user of the sentinel may not run ${name}` });
    else return null;
  }
  return refusals;
}
