/**
 * Takes the fence out of a user's ACL rules. Every other change stays, because an operator may have revoked a permission while the source
 * was fenced. Pure.
 */
import type { Args } from '../../backup/taking/source-connections.js';

/** Scripts are denied as a whole, so that none can write before Redis 7.0, or catch the fence's error and return a wrong result. */
const DENIED = ['@read', 'eval', 'evalsha'];
const DENIED_SINCE_REDIS_7 = [...DENIED, 'fcall', 'eval_ro', 'evalsha_ro', 'fcall_ro'];

/** The commands of each ACL category. */
export type Categories = ReadonlyMap<string, ReadonlySet<string>>;

export function deniedByFence(isOldRedis: boolean): Args {
  return (isOldRedis ? DENIED : DENIED_SINCE_REDIS_7).map((name) => `-${name}`);
}

/**
 * For a server that lists command rules in the order in which they were set, as Redis does from 7.2. A new rule removes an earlier one
 * of the same name, and `+@all` and `-@all` remove all earlier ones.
 * @param saved the command rules before the fence
 */
export function unfenceOrderedRules(saved: Args, present: Args): Args {
  const order = deniedByFence(false);
  // Without the fence's first and last rule, an operator has replaced the rules.
  if (!present.includes(order[0]) && !present.includes(order[order.length - 1])) return present;
  // A rule that follows a later one of the fence has been set again by an operator.
  const isOfFence = (rule: string, index: number): boolean => {
    const later = order.slice(order.indexOf(rule) + 1).filter((each) => !saved.includes(each));
    return order.includes(rule) && !present.slice(0, index).some((each) => later.includes(each));
  };
  const fence = present.filter(isOfFence);
  const fenceAt = present.findIndex(isOfFence);
  const before = present.slice(0, fenceAt);
  const wasDisplaced = (rule: string): boolean => fence.includes(`-${rule.slice(1)}`);
  const hasSameBase = present[0] === saved[0];
  return [
    ...(hasSameBase ? saved.filter((rule) => wasDisplaced(rule) || before.includes(rule)) : []),
    ...before.filter((rule) => !hasSameBase || !saved.includes(rule)),
    ...present.slice(fenceAt).filter((rule) => !fence.includes(rule)),
  ];
}

/** For an older server, which lists any rules that give the same commands. */
export function unfenceRecomputedRules(saved: Args, present: Args, categories: Categories): Args {
  const commands = [...new Set([...categories.values()].flatMap((members) => [...members]))];
  const allowedBy = (rules: Args): string[] => commands.filter((name) => allows(rules, name, categories));
  const fence = deniedByFence(false);
  const [now, expected] = [allowedBy(present), allowedBy([...saved, ...fence])];
  if (now.join() === expected.join()) return saved;
  // The operator has revoked everything.
  if (now.length === 0) return present;
  const taken = allowedBy(saved).filter((name) => !expected.includes(name) && !now.includes(name));
  const reads = [...(categories.get('read') ?? [])];
  const hadAllReads = reads.every((name) => taken.includes(name));
  const single = taken.filter((name) => !hadAllReads || !reads.includes(name));
  return [...present, ...(hadAllReads ? ['+@read'] : []), ...single.map((name) => `+${name}`)];
}

function allows(rules: Args, command: string, categories: Categories): boolean {
  const decisive = rules.findLast((rule) => {
    const name = rule.slice(1);
    if (!name.startsWith('@')) return command === name || command.startsWith(`${name}|`);
    return name === '@all' || categories.get(name.slice(1))?.has(command) === true;
  });
  return decisive?.startsWith('+') === true;
}

/**
 * @param kept the channels that the fence has left
 * @param present an operator who has removed one of those has reset the channels
 */
export function unfenceChannels(saved: Args, kept: Args, present: Args): Args {
  if (present.includes('&*') || !kept.every((rule) => present.includes(rule))) return present;
  return saved.includes('&*') ? ['&*'] : [...saved, ...present.filter((rule) => !kept.includes(rule))];
}
