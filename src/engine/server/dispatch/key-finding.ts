/**
 * Finds the keys among a command's arguments, according to the command's declaration. ACL, cluster routing, tracking,
 * prefetching and COMMAND GETKEYS use it.
 *
 * The rules are those of Redis's key specifications. They give the position of the first key (a fixed index, or
 * after a keyword) and the number of keys (a range, or a count among the arguments).
 */
import { toLowerAscii } from '../../../base/resp/ascii.js';
import type { Request } from '../../../base/resp/request.js';
import type { CommandSpec, KeySpec, KeySpecFlag } from './command.js';

const MAX_COUNT_DIGITS = 9;
const MAX_KEPT_POSITIONS = 1024;
const NO_FLAGS: readonly KeySpecFlag[] = [];

/** The keys of one command, in order. Every search reuses the same list. */
export class KeyList {
  /** 0 if the arguments do not fit the declaration. */
  count = 0;
  /** Indexes among the arguments. */
  positions: number[] = [];
}

const found = new KeyList();

/** A key specification with the same fields for all of its forms, which V8 reads faster. */
class KeyRule {
  readonly flags: readonly KeySpecFlag[];
  /** In lower case; null: the keys begin at `index`. Otherwise the search for the keyword begins there. */
  private readonly keyword: string | null;
  private readonly index: number;
  private readonly step: number;
  /** Relative to the beginning; -1: the keys are a range. */
  private readonly countIndex: number = -1;
  private readonly firstKey: number = 0;
  private readonly lastKey: number = 0;
  private readonly limit: number = 0;

  constructor(
    flags: KeySpec['flags'],
    begin: Exclude<KeySpec['begin'], 'unknown'>,
    find: Exclude<KeySpec['find'], 'unknown'>,
  ) {
    this.flags = flags;
    this.keyword = 'keyword' in begin ? toLowerAscii(begin.keyword) : null;
    this.index = 'keyword' in begin ? begin.startFrom : begin.index;
    this.step = find.step;
    if ('lastKey' in find) {
      this.lastKey = find.lastKey;
      this.limit = find.limit;
    } else {
      this.countIndex = find.keyCountIndex;
      this.firstKey = find.firstKey;
    }
  }

  /** Adds the keys to the list. False if the arguments do not fit. */
  collect(request: Request): boolean {
    const { keyword, lastKey, limit, step } = this;
    let first = keyword === null ? this.index : this.findKeyword(request, keyword);
    if (first === -1) return true;
    let last: number;
    if (this.countIndex === -1) {
      last = lastKey >= 0 ? first + lastKey : request.count + lastKey;
      if (lastKey < 0 && limit > 1) last = first + Math.floor((request.count - first) / limit) + lastKey;
      if (last < first) return false;
    } else {
      const count = countAt(request, first + this.countIndex);
      if (count === -1) return false;
      first += this.firstKey;
      last = first + (count - 1) * step;
    }
    if (last >= request.count) return false;
    for (let position = first; position <= last; position += step) found.positions[found.count++] = position;
    return true;
  }

  /** The index after the keyword; -1 without it. */
  private findKeyword(request: Request, keyword: string): number {
    const { index } = this;
    const step = index > 0 ? 1 : -1;
    // The keyword is never the last argument, because keys follow it.
    for (let i = index > 0 ? index : request.count + index; i > 0 && i < request.count; i += step) {
      if (request.isWord(i, keyword) && i + 1 < request.count) return i + 1;
    }
    return -1;
  }
}

export class KeyFinder {
  private readonly rules: KeyRule[] = [];
  private readonly customFinder: CommandSpec['findKeys'];

  /** @param withChannels shard channels count as keys, because they have slots */
  constructor(
    private readonly spec: CommandSpec,
    withChannels: boolean,
  ) {
    this.customFinder = spec.findKeys;
    for (const { flags, begin, find } of spec.keys ?? []) {
      if (begin === 'unknown' || find === 'unknown' || (flags.includes('not_key') && !withChannels)) continue;
      this.rules.push(new KeyRule(flags, begin, find));
    }
  }

  /** The list is valid until the next search of any finder. */
  find(request: Request): KeyList {
    found.count = 0;
    if (found.positions.length > MAX_KEPT_POSITIONS) found.positions = [];
    if (this.customFinder !== undefined) {
      for (const position of this.customFinder(request) ?? []) found.positions[found.count++] = position;
      return found;
    }
    const { rules } = this;
    for (let i = 0; i < rules.length; i++) {
      if (rules[i].collect(request)) continue;
      found.count = 0;
      break;
    }
    return found;
  }

  /** The command's use of each key that {@link find} returns. The list stays as it is. */
  flagsOf(request: Request): (readonly KeySpecFlag[])[] {
    const { keyFlags, keys } = this.spec;
    if (keyFlags !== undefined || this.customFinder !== undefined) {
      const { positions, count } = this.find(request);
      return positions
        .slice(0, count)
        .map((position) => keyFlags?.(request, position) ?? keys?.[0]?.flags ?? NO_FLAGS);
    }
    const flags: (readonly KeySpecFlag[])[] = [];
    const { count } = this.find(request);
    found.count = 0;
    for (const rule of count === 0 ? [] : this.rules) {
      rule.collect(request);
      while (flags.length < found.count) flags.push(rule.flags);
    }
    return flags;
  }
}

/** The number in an argument that consists of digits; otherwise -1. */
function countAt(request: Request, index: number): number {
  if (index >= request.count) return -1;
  const length = request.lengthOf(index);
  let count = length === 0 || length > MAX_COUNT_DIGITS ? -1 : 0;
  for (let at = request.startOf(index); count !== -1 && at < request.endOf(index); at++) {
    const digit = request.buffer[at] - 48;
    count = digit < 0 || digit > 9 ? -1 : count * 10 + digit;
  }
  return count;
}

/** The index of a command's first key among its arguments; null if it has no key, or if the arguments decide the position. */
export function firstKeyIndexOf({ keys = [] }: CommandSpec): number | null {
  const { begin, find } = keys[0] ?? { begin: 'unknown', find: 'unknown' };
  if (begin === 'unknown' || find === 'unknown' || 'keyword' in begin) return null;
  return begin.index + ('firstKey' in find ? find.firstKey : 0);
}
