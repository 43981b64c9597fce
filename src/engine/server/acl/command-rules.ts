/**
 * The command part of a selector: the allowed commands and subcommands, and the text of the rules.
 *
 * Permissions are a baseline (all or no commands, from the last `+@all` or `-@all`) and one bit for each command
 * that differs from it. Commands that are registered later have the baseline, as in Redis. The text keeps every
 * rule that may affect commands of future releases, so it is shortened only where that loses no information.
 */
import { BytesMap, BytesSet } from '../../../base/resp/bytes-map.js';
import type { Request } from '../../../base/resp/request.js';
import { toLowerAscii } from '../../../base/resp/ascii.js';
import type { CommandNames } from '../dispatch/command-table.js';
import { ACL_CATEGORIES, type AclCategory, type Command } from '../dispatch/command.js';
import { isAbsentCommand } from './unsupported-commands.js';
import type { RuleProblem } from './rule-error.js';
import { hasBlanks } from './rule-tokens.js';

export class CommandRules {
  private baseline = false;
  /** Bits by {@link Command.id}: set where the permission differs from the baseline. */
  private exceptions = new Uint32Array(0);
  /**
   * A permission was removed after `+@all`. Redis does not treat such rules as "all commands" again, and neither
   * does this class.
   */
  private narrowed = false;
  /** The deprecated `+command|argument`: allowed first arguments of commands that are otherwise denied. */
  private firstArguments = new Map<number, BytesSet>();
  /** The sign of each rule in the text, by its lower-case name: `get`, `config|set`, `@string`, `select|0`. */
  private rules = new BytesMap<'+' | '-'>();
  /** The names with a bar among these rules, by the command before the bar. */
  private narrowRules = new Map<string, BytesSet>();

  /** Allows every command, also those registered later. */
  get allowsAll(): boolean {
    return this.baseline && !this.narrowed;
  }

  allows(command: Command, request: Request): boolean {
    if (command.needsNoAuth || this.baseline !== this.isException(command.id)) return true;
    const allowed = this.firstArguments.get(command.id);
    return allowed !== undefined && request.count > 1 && allowed.has(toLowerAscii(request.text(1)));
  }

  /** The text of the rules, such as `-@all +get +@hash`. */
  describe(): string {
    const rules = Array.from(this.rules, ([name, sign]) => ` ${sign}${name}`).join('');
    return `${this.baseline ? '+' : '-'}@all${rules}`;
  }

  allowAll(): void {
    this.restart(true);
  }

  /** Applies `+command`, `-command`, `+command|subcommand`, `+@category` and similar rules. */
  apply(rule: string, table: CommandNames): RuleProblem | null {
    const allow = rule.startsWith('+');
    const name = toLowerAscii(rule.slice(1));
    const command = table.findFull(name);
    if (command === undefined && isAbsentCommand(name)) {
      this.record(allow, name);
      return null;
    }
    if (name.startsWith('@')) return this.applyCategory(name, allow, table);
    if (command !== undefined) {
      this.permit(command, allow);
      this.record(allow, command.fullName);
      return null;
    }
    return allow ? this.allowFirstArgument(name, table) : 'unknown-command';
  }

  copyFrom(other: CommandRules): void {
    this.baseline = other.baseline;
    this.exceptions = other.exceptions.slice();
    this.narrowed = other.narrowed;
    this.firstArguments = copyOfSets(other.firstArguments);
    this.rules = new BytesMap(other.rules);
    this.narrowRules = copyOfSets(other.narrowRules);
  }

  private restart(baseline: boolean): void {
    this.baseline = baseline;
    this.exceptions = new Uint32Array(0);
    this.narrowed = false;
    this.firstArguments.clear();
    this.rules.clear();
    this.narrowRules.clear();
  }

  private applyCategory(name: string, allow: boolean, table: CommandNames): RuleProblem | null {
    if (name === '@all') {
      this.restart(allow);
      return null;
    }
    const category = ACL_CATEGORIES.find((known) => known === name.slice(1));
    if (category === undefined) return 'unknown-command';
    for (const command of table.all()) this.permitCategory(command, category, allow);
    this.record(allow, name);
    return null;
  }

  private permitCategory(command: Command, category: AclCategory, allow: boolean): void {
    if (command.categories.has(category)) this.permit(command, allow);
    for (const sub of command.subcommands?.values() ?? []) this.permitCategory(sub, category, allow);
  }

  /** A rule for a container command applies to its subcommands as well. */
  private permit(command: Command, allow: boolean): void {
    this.setException(command.id, allow !== this.baseline);
    this.firstArguments.delete(command.id);
    for (const sub of command.subcommands?.values() ?? []) this.permit(sub, allow);
  }

  private allowFirstArgument(name: string, table: CommandNames): RuleProblem | null {
    const bar = name.lastIndexOf('|');
    if (bar === -1) return 'unknown-command';
    const command = table.findFull(name.slice(0, bar));
    if (command === undefined) return 'unknown-command';
    if (command.parent !== null) return 'first-argument-of-subcommand';
    const argument = name.slice(bar + 1);
    if (argument === '' || hasBlanks(argument)) return 'syntax';
    if (command.subcommands !== null) return 'unknown-command';
    addToSet(this.firstArguments, command.id, argument);
    this.record(true, name);
    return null;
  }

  /** Adds a rule to the text. It replaces earlier rules for the same command or its subcommands. */
  private record(allow: boolean, name: string): void {
    const bar = name.indexOf('|');
    if (bar === -1) {
      for (const narrow of this.narrowRules.get(name) ?? []) this.rules.delete(narrow);
      this.narrowRules.delete(name);
    } else addToSet(this.narrowRules, name.slice(0, bar), name);
    this.rules.delete(name);
    this.rules.set(name, allow ? '+' : '-');
  }

  private isException(id: number): boolean {
    const word = this.exceptions[id >>> 5];
    return word !== undefined && (word & (1 << (id & 31))) !== 0;
  }

  private setException(id: number, value: boolean): void {
    const index = id >>> 5;
    if (index >= this.exceptions.length) {
      if (!value) return;
      const grown = new Uint32Array(index + 8);
      grown.set(this.exceptions);
      this.exceptions = grown;
    }
    const word = this.exceptions[index] ?? 0;
    const mask = 1 << (id & 31);
    this.exceptions[index] = value ? word | mask : word & ~mask;
    if (value && this.baseline) this.narrowed = true;
  }
}

function addToSet<Key>(sets: Map<Key, BytesSet>, key: Key, member: string): void {
  sets.set(key, (sets.get(key) ?? new BytesSet()).add(member));
}

function copyOfSets<Key>(sets: ReadonlyMap<Key, BytesSet>): Map<Key, BytesSet> {
  return new Map([...sets].map(([key, set]) => [key, new BytesSet(set)]));
}
