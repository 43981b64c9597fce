/** The database part of a selector: Valkey's rules `alldbs`, `resetdbs` and `db=0,1`. */
import { INT_MAX } from '../../../base/config/value-types.js';
import { isWord } from '../../../base/resp/ascii.js';
import { parseSafeInteger } from '../../../base/resp/numbers.js';
import type { Request } from '../../../base/resp/request.js';
import type { Command } from '../dispatch/command.js';
import type { RuleProblem } from './rule-error.js';

export interface DatabaseScope {
  /** The database in which the command would run. */
  readonly selected: number;
  readonly count: number;
}

const LIST_PREFIX = 'db=';
/** Each number in a list takes many times the memory of its digits. */
const MAX_LISTED_DATABASES = 1_000_000;

const DATABASE_POSITIONS: ReadonlyMap<string, readonly number[]> = new Map([
  ['select', [1]],
  ['swapdb', [1, 2]],
  ['move', [2]],
]);

export function isDatabaseRule(rule: string): boolean {
  return (
    isWord(rule, 'alldbs') ||
    isWord(rule, 'resetdbs') ||
    isWord(rule.slice(0, LIST_PREFIX.length), LIST_PREFIX)
  );
}

export class DatabaseRules {
  /** Sorted. Null allows every database. */
  private allowed: readonly number[] | null = null;

  get allowsAll(): boolean {
    return this.allowed === null;
  }

  /** Applies a rule for which {@link isDatabaseRule} holds. Each rule replaces the earlier ones. */
  apply(rule: string): RuleProblem | null {
    if (isWord(rule, 'alldbs')) this.allowed = null;
    else if (isWord(rule, 'resetdbs')) this.allowed = [];
    else {
      const args = rule.slice(LIST_PREFIX.length).split(',', MAX_LISTED_DATABASES + 1);
      if (args.length > MAX_LISTED_DATABASES || !args.every((word) => /^-?\d+$/.test(word))) return 'syntax';
      const indexes = args.map(Number);
      if (indexes.some((index) => index < 0 || index > INT_MAX)) return 'database-out-of-range';
      this.allowed = [...new Set(indexes)].sort((a, b) => a - b);
    }
    return null;
  }

  /**
   * The position of the argument that names a forbidden database: 0 for the selected one, and for FLUSHALL. Null if the
   * command uses none.
   */
  forbiddenAt(command: Command, request: Request, { selected, count }: DatabaseScope): number | null {
    const { allowed } = this;
    if (allowed === null) return null;
    if (command.fullName === 'flushall' || (usesSelectedDatabase(command) && !allowed.includes(selected)))
      return 0;
    const isForbidden = (position: number): boolean => {
      const index = parseSafeInteger(request.text(position));
      // The command itself refuses a database that does not exist.
      return index >= 0 && index < count && !allowed.includes(index);
    };
    return databaseArguments(command, request).find(isForbidden) ?? null;
  }

  /** The rule; empty if every database is allowed, because Redis refuses `alldbs`. */
  describe(): string {
    if (this.allowed === null) return '';
    return this.describeList() || 'resetdbs';
  }

  /** `db=0,1`; empty if no database is listed. */
  describeList(): string {
    const list = this.allowed?.join(',') ?? '';
    return list === '' ? '' : LIST_PREFIX + list;
  }

  copyFrom(other: DatabaseRules): void {
    this.allowed = other.allowed;
  }
}

function usesSelectedDatabase({ fullName, hasKeys, isShardPubSub, categories }: Command): boolean {
  if (fullName === 'swapdb' || isShardPubSub) return false;
  return hasKeys || categories.has('keyspace') || categories.has('read') || categories.has('write');
}

/** The positions of the arguments that name a database. `redis.acl_check_cmd` may leave arguments out. */
function databaseArguments({ fullName }: Command, request: Request): readonly number[] {
  const positions =
    fullName === 'copy'
      ? request.texts().flatMap((word, at) => (at >= 3 && isWord(word, 'db') ? [at + 1] : []))
      : DATABASE_POSITIONS.get(fullName);
  return positions?.filter((position) => position < request.count) ?? [];
}
