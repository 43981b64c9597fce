/** Asks a server what its users may do: clients, replicas, and the sentinels that cannot check that themselves. */
import { ReplyError, type Reply } from '../../../client/reply.js';
import type { CheckResult } from '../../../failover/checks.js';
import type { Platform } from '../../../base/platform/platform.js';
import { bytesFromText } from '../../../base/resp/ascii.js';
import { printable, printableLines } from './member-text.js';
import type { ProbeOptions } from './probe.js';
import type { Facts } from './questions.js';
import type { Refusals, Rights, User } from './reading.js';

/** Both resolve to the error if the connection fails. */
export interface Trier {
  ask(args: readonly string[]): Promise<Reply | Error>;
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
const MOST_USERS_TRIED = 16;

export async function askRights(
  trier: Trier,
  { info, settings }: Facts,
  { kind, credentials }: Pick<ProbeOptions, 'kind' | 'credentials'>,
  hash: Platform['hash'],
): Promise<Rights> {
  const [list, control] = await Promise.all([
    trier.ask(['ACL', 'LIST']),
    trier.ask(['ACL', 'DRYRUN', 'default', 'PING']),
  ]);
  const lines = Array.isArray(list) ? list.map((line) => printable(String(line)).split(' ')) : null;
  const enabled = lines?.filter((words) => words[2] === 'on') ?? null;
  const users = enabled && new Map(enabled.map((words) => [words[1], userOf(words)]));
  const hasDryRun = typeof control === 'string';
  const isReplica = info.get('role') !== 'master';
  const ofSentinels = new Map<string, Refusals>();
  if (isReplica && kind === 'server') {
    const byUser = new Map<string, Refusals | null>();
    for (const [sentinel, user] of await usersOfSentinels(trier, users)) {
      const isOwnUser = user === (credentials.username ?? 'default');
      if (!byUser.has(user) && (hasDryRun || isOwnUser))
        byUser.set(user, await refusalsOf(trier, user, hasDryRun));
      const refusals = byUser.get(user);
      if (refusals) ofSentinels.set(sentinel, refusals);
    }
  }
  const masterauthHash = hash.sha256Hex(bytesFromText(settings.get('masterauth') ?? ''));
  if (!hasDryRun) return { users, ofSentinels, masterauthHash, hasWriter: null, servesReplicas: null };
  const follower = settings.has('masteruser') ? settings.get('masteruser') || 'default' : null;
  return {
    users,
    ofSentinels,
    masterauthHash,
    hasWriter: enabled && (await hasWriter(trier, enabled)),
    servesReplicas: follower === null ? null : await mayRun(trier, follower, ['PSYNC', '?', '-1']),
  };
}

function userOf(words: readonly string[]): User {
  return {
    needsPassword: !words.includes('nopass'),
    passwordHashes: words.filter((word) => word.startsWith('#')).map((word) => word.slice(1)),
  };
}

/** ACL DRYRUN replies with a text if the user lacks a right, and with an error if the user or the command does not exist. */
async function mayRun(trier: Trier, user: string, command: readonly string[]): Promise<boolean | null> {
  const reply = await trier.ask(['ACL', 'DRYRUN', bytesFromText(user), ...command]);
  return typeof reply === 'string'
    ? reply === 'OK'
    : reply instanceof ReplyError && reply.code === 'ERR'
      ? false
      : null;
}

async function hasWriter(trier: Trier, users: readonly (readonly string[])[]): Promise<boolean | null> {
  for (const words of users.slice(0, MOST_USERS_TRIED)) {
    const patterns = words.flatMap((word) => /^\(?(?:%R?W)?~(.*?)\)?$/.exec(word)?.[1] ?? []);
    // A pattern matches itself, unless it has these characters.
    if (patterns.some((pattern) => /[[\\]/.test(pattern))) return null;
    for (const key of patterns.map(bytesFromText)) {
      for (const [name, rest] of Object.entries(WRITES)) {
        const isAllowed = await mayRun(trier, words[1], [name, key, ...rest]);
        if (isAllowed !== false) return isAllowed;
      }
    }
  }
  return users.length > MOST_USERS_TRIED ? null : false;
}

/** Sentinels name their subscriptions after their ids, if they may. */
async function usersOfSentinels(trier: Trier, users: Rights['users']): Promise<Map<string, string>> {
  if (users?.size === 1) return new Map([['', [...users.keys()][0]]]);
  const list = await trier.ask(['CLIENT', 'LIST', 'TYPE', 'pubsub']);
  const bySentinel = new Map<string, string>();
  const unnamed = new Set<string>();
  for (const line of typeof list === 'string' ? printableLines(list) : []) {
    const user = / user=(\S+)/.exec(line)?.[1] ?? 'default';
    const id = / name=sentinel-(\w{8})-pubsub /.exec(line)?.[1];
    if (id !== undefined) bySentinel.set(id, user);
    else if (/ name= .* sub=1 psub=0 /.test(line)) unnamed.add(user);
  }
  return unnamed.size === 1 ? bySentinel.set('', [...unnamed][0]) : bySentinel;
}

/** Without ACL DRYRUN, which Redis has since version 7, the commands are queued by this program, which has the same user. */
async function refusalsOf(trier: Trier, user: string, hasDryRun: boolean): Promise<Refusals | null> {
  const refusals = new Map<string, CheckResult>();
  for (const command of PROMOTION) {
    const [name] = command;
    if (name === 'EXEC' && !hasDryRun) continue;
    const reply = await (hasDryRun
      ? trier.ask(['ACL', 'DRYRUN', bytesFromText(user), ...command])
      : trier.queue(command));
    if (reply === 'OK' || reply === 'QUEUED') continue;
    if (reply instanceof ReplyError && reply.code === 'ERR')
      refusals.set(name, { code: 'unknown-command', reason: `it has no command ${name}` });
    else if (typeof reply === 'string' || (reply instanceof ReplyError && reply.code === 'NOPERM'))
      refusals.set(name, { code: 'denied', reason: `the user of the sentinel may not run ${name}` });
    else return null;
  }
  return refusals;
}
