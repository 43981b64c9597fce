/**
 * The part of the fence that stops reads, scripts and messages, as ACL commands. Pure.
 *
 * Each user loses those permissions, and a disabled backup user keeps the former ones. So each server has all that is needed to undo its
 * fence. The migration itself reads as the backup of its own user, which is enabled and has the same passwords.
 */
import { INTERNAL_USER_PREFIX } from '../../../base/resp/well-known-names.js';
import { HELLO_CHANNEL } from '../../../engine/server/hello-channel.js';
import { isPasswordRule } from '../../../instance/administration/default-user.js';
import type { Args } from '../../backup/taking/source-connections.js';
import type { SourceServer, Users } from './source-server.js';
import { isOldRedis } from './legacy-redis-versions.js';
import {
  deniedByFence,
  unfenceChannels,
  unfenceOrderedRules,
  unfenceRecomputedRules,
  type Categories,
} from './unfenced-rules.js';

export const SAVED_PREFIX = 'vedette:unfenced:';

/** Failovers depend on these channels. Members also publish the events of a sentinel. */
const SYSTEM_CHANNELS = [`&${HELLO_CHANNEL}`, '&__vedette__:*', '&+*', '&-*'];
const SYSTEM_CHANNEL = /^&(__sentinel__|__vedette__|[+-])/;

/** Valkey 9.2 lists its roles too. */
export function parseUsers(lines: readonly unknown[]): Users {
  return new Map(
    lines.flatMap((line) => {
      const [keyword, name, ...rules] = String(line).split(' ');
      return keyword === 'user' ? [[name, rules] as const] : [];
    }),
  );
}

export function unfencedUsers(users: Users): Users {
  const entries = [...users].filter(([name]) => !name.startsWith(SAVED_PREFIX));
  return new Map(
    entries.map(([name, rules]) => {
      const saved = users.get(SAVED_PREFIX + name);
      return [name, saved === undefined ? rules : [...rules.filter(isLoginRule), ...withoutLogin(saved)]];
    }),
  );
}

export function hasReadFence({ users, login }: SourceServer): boolean {
  return users?.has(SAVED_PREFIX + login) === true;
}

/** These commands must have succeeded before {@link restrictUsers}. */
export function saveUsers(server: SourceServer): Args[] {
  return applicationUsers(server).flatMap(([name, rules]) =>
    server.users?.has(SAVED_PREFIX + name) === true ? [] : [saveUser(server, name, rules)],
  );
}

/** A user that already has the fence is left alone, because its later changes must stay recognizable. */
export function restrictUsers(server: SourceServer): Args[] {
  return applicationUsers(server).flatMap(([name, saved]) => {
    const present = server.users?.get(name) ?? saved;
    const isRestricted =
      present.includes('-@read') && String(withoutLogin(present)) !== String(withoutLogin(saved));
    return isRestricted ? [] : [setUser(name, restrictions(server, name, present))];
  });
}

/**
 * These commands must have succeeded before {@link deleteSavedUsers}.
 * @param categories null if the server lists rules in their order
 */
export function restoreUsers(server: SourceServer, categories: Categories | null): Args[] {
  const unfence = (saved: Args, present: Args): Args => {
    const [before, now] = [saved, present].map((rules) => rules.filter(isCommandRule));
    const channelsIn = (rules: Args): Args => rules.filter((rule) => rule.startsWith('&'));
    const channels = unfenceChannels(channelsIn(saved), keptChannels(saved), channelsIn(present));
    return [
      ...(saved.some(isChannelRule) ? ['resetchannels', ...channels] : []),
      ...(categories === null
        ? unfenceOrderedRules(before, now)
        : unfenceRecomputedRules(before, now, categories)),
    ];
  };
  const keysIn = (rules: Args): Args => rules.filter((rule) => !isCommandRule(rule) && !isChannelRule(rule));
  return applicationUsers(server)
    .filter(([name]) => server.users?.has(SAVED_PREFIX + name))
    .map(([name, rules]) => {
      const [saved, present] = [splitRules(rules), splitRules(server.users?.get(name) ?? [])];
      const selectors = present.selectors.map((now, index) => {
        const before = saved.selectors.at(index);
        const isFenced = before !== undefined && keysIn(before).join() === keysIn(now).join();
        return isFenced ? [...keysIn(now), ...unfence(before, now)] : now;
      });
      const root = present.root.filter((rule) => !memberPermissions(server, name).includes(rule));
      return setUser(name, [...unfence(saved.root, root), ...replacing(selectors)]);
    });
}

export function deleteSavedUsers({ users }: SourceServer): Args[] {
  const names = [...(users?.keys() ?? [])].filter((name) => name.startsWith(SAVED_PREFIX));
  return names.length === 0 ? [] : [['ACL', 'DELUSER', ...names]];
}

/** Enables the backup of this step's user, which is needed if it has another user or password than the step that set the fence. */
export function enableSavedLogin({ users, login }: SourceServer): Args[] {
  const [wanted, found] = [login, SAVED_PREFIX + login].map((name) => users?.get(name)?.filter(isLoginRule));
  if (wanted === undefined || found === undefined || wanted.join() === found.join()) return [];
  return [setUser(SAVED_PREFIX + login, ['resetpass', ...wanted])];
}

/**
 * Replaces a user, and keeps the fence if the server has one.
 * @param rules null deletes the user
 */
export function replaceUser(server: SourceServer, name: string, rules: Args | null): Args[] {
  if (rules === null) return [['ACL', 'DELUSER', name, SAVED_PREFIX + name]];
  if (!hasReadFence(server)) return [setUser(name, ['reset', ...rules])];
  return [
    saveUser(server, name, rules),
    setUser(name, ['reset', ...rules, ...restrictions(server, name, rules)]),
  ];
}

export function isChannelRule(rule: string): boolean {
  return rule.startsWith('&') || rule === 'resetchannels' || rule === 'allchannels';
}

function applicationUsers({ users, isManaged }: SourceServer): [string, Args][] {
  return [...unfencedUsers(users ?? new Map())].filter(
    ([name]) => !isManaged || !name.startsWith(INTERNAL_USER_PREFIX),
  );
}

function saveUser({ login }: SourceServer, name: string, rules: Args): Args {
  return setUser(SAVED_PREFIX + name, ['reset', ...(name === login ? rules : withoutLogin(rules))]);
}

function restrictions(server: SourceServer, name: string, rules: Args): Args {
  const restrict = (granted: Args): Args => [
    ...(granted.some(isChannelRule) ? ['resetchannels', ...keptChannels(granted)] : []),
    ...deniedByFence(isOldRedis(server.info)),
  ];
  const { root, selectors } = splitRules(rules);
  return [
    ...restrict(root),
    ...memberPermissions(server, name),
    ...replacing(selectors.map((each) => [...each, ...restrict(each)])),
  ];
}

function keptChannels(granted: Args): Args {
  return granted.includes('&*') ? SYSTEM_CHANNELS : granted.filter((rule) => SYSTEM_CHANNEL.test(rule));
}

/** The members require these permissions for their backups. */
function memberPermissions({ info, isManaged }: SourceServer, name: string): Args {
  return isManaged && name === 'default' && info.get('cluster_enabled') === '1'
    ? ['+dump', '+pexpiretime']
    : [];
}

/** ACL LIST has the selectors last, each in parentheses. */
function splitRules(rules: Args): { root: Args; selectors: Args[] } {
  const [root, ...selectors] = rules.join(' ').split(' (');
  return { root: root.split(' '), selectors: selectors.map((text) => text.slice(0, -1).split(' ')) };
}

function replacing(selectors: readonly Args[]): Args {
  return selectors.length === 0
    ? []
    : ['clearselectors', ...selectors.map((rules) => `(${rules.join(' ')})`)];
}

function setUser(name: string, rules: Args): Args {
  return ['ACL', 'SETUSER', name, ...rules];
}

function withoutLogin(rules: Args): Args {
  return rules.filter((rule) => !isLoginRule(rule));
}

function isLoginRule(rule: string): boolean {
  return rule === 'on' || rule === 'off' || isPasswordRule(rule);
}

function isCommandRule(rule: string): boolean {
  return rule.startsWith('+') || rule.startsWith('-');
}
