/**
 * A selector is one set of permissions for commands, databases, keys and channels. A user has a root selector and any number
 * of further ones. A command is allowed if one of them allows all of it.
 */
import { BytesMap, BytesSet } from '../../../base/resp/bytes-map.js';
import type { Request } from '../../../base/resp/request.js';
import { isWord } from '../../../base/resp/ascii.js';
import { matchesGlob, rangeMatchesGlob } from '../../../base/resp/glob.js';
import type { CommandNames } from '../dispatch/command-table.js';
import type { Command, KeySpecFlag } from '../dispatch/command.js';
import { CommandRules } from './command-rules.js';
import { DatabaseRules, isDatabaseRule, type DatabaseScope } from './database-rules.js';
import type { RuleProblem } from './rule-error.js';
import { hasBlanks } from './rule-tokens.js';

interface KeyPattern {
  readonly text: string;
  readonly read: boolean;
  readonly write: boolean;
}

/** The missing permission. `position` is the index of the database, key or channel among the arguments. */
export type Denial =
  | { readonly kind: 'command' }
  | { readonly kind: 'database'; readonly position: number }
  | { readonly kind: 'key'; readonly position: number }
  | { readonly kind: 'channel'; readonly position: number };

/** Whether a key with this flag may change its value or its existence. */
function isWritingFlag(flag: KeySpecFlag): boolean {
  return flag === 'insert' || flag === 'delete' || flag === 'update';
}

export class Selector {
  readonly commands = new CommandRules();
  readonly databases = new DatabaseRules();
  allowsAllKeys = false;
  allowsAllChannels = false;
  private keyPatterns: KeyPattern[] = [];
  /** The position of each key pattern, by its text. */
  private keyPositions = new BytesMap<number>();
  /** Whether some pattern may allow only reading or only writing. */
  private hasPartialKeyPatterns = false;
  private channelPatterns: string[] = [];
  private channelSet = new BytesSet();

  get allowsEverything(): boolean {
    return (
      this.allowsAllKeys && this.allowsAllChannels && this.commands.allowsAll && this.databases.allowsAll
    );
  }

  get readsEveryKey(): boolean {
    return this.allowsAllKeys || this.keyPatterns.some(({ text, read }) => read && text === '*');
  }

  get channels(): readonly string[] {
    return this.channelPatterns;
  }

  /** Applies a rule about databases, keys, channels or commands. */
  apply(rule: string, table: CommandNames): RuleProblem | null {
    if (isWord(rule, 'allkeys') || rule === '~*') return this.restartKeys(true);
    if (isWord(rule, 'resetkeys')) return this.restartKeys(false);
    if (isWord(rule, 'allchannels') || rule === '&*') return this.restartChannels(true);
    if (isWord(rule, 'resetchannels')) return this.restartChannels(false);
    if (isDatabaseRule(rule)) return this.databases.apply(rule);
    if (isWord(rule, 'allcommands')) return this.commands.apply('+@all', table);
    if (isWord(rule, 'nocommands')) return this.commands.apply('-@all', table);
    switch (rule.charAt(0)) {
      case '~':
        return this.addKeyPattern({ text: rule.slice(1), read: true, write: true });
      case '%':
        return this.addPartialKeyPattern(rule);
      case '&':
        return this.addChannelPattern(rule.slice(1));
      case '+':
      case '-':
        return rule.length > 1 ? this.commands.apply(rule, table) : 'unknown-command';
      default:
        return 'syntax';
    }
  }

  /** Null if this selector allows the command. */
  denialFor(command: Command, request: Request, scope: DatabaseScope): Denial | null {
    if (!this.commands.allows(command, request)) return { kind: 'command' };
    const forbiddenAt = this.databases.forbiddenAt(command, request, scope);
    if (forbiddenAt !== null) return { kind: 'database', position: forbiddenAt };
    if (!this.allowsAllKeys) {
      const flags = this.hasPartialKeyPatterns ? command.keys.flagsOf(request) : null;
      const { positions, count } = command.keys.find(request);
      for (let i = 0; i < count; i++) {
        if (!this.allowsKey(request, positions[i], flags?.[i]))
          return { kind: 'key', position: positions[i] };
      }
    }
    const { channels } = command;
    if (!this.allowsAllChannels && channels !== undefined) {
      const end = channels.count === 'all' ? request.count : channels.first + channels.count;
      for (let position = channels.first; position < end && position < request.count; position++) {
        if (!this.allowsChannel(request.text(position), channels.arePatterns))
          return { kind: 'channel', position };
      }
    }
    return null;
  }

  /** @param flags the command's use of the key; needed only for patterns that allow either reading or writing */
  private allowsKey(request: Request, position: number, flags: readonly KeySpecFlag[] | undefined): boolean {
    const reads = flags?.includes('access') === true;
    const writes = flags?.some(isWritingFlag) === true;
    for (const { text, read, write } of this.keyPatterns) {
      if ((reads && !read) || (writes && !write)) continue;
      if (rangeMatchesGlob(text, request.buffer, request.startOf(position), request.endOf(position)))
        return true;
    }
    return false;
  }

  /**
   * A pattern of a subscription must be equal to an allowed pattern, because the channels that it matches are not
   * known.
   */
  allowsChannel(channel: string, isPattern: boolean): boolean {
    if (this.allowsAllChannels) return true;
    return isPattern
      ? this.channelSet.has(channel)
      : this.channelPatterns.some((pattern) => matchesGlob(pattern, channel));
  }

  /** The key patterns in the form of ACL GETUSER, such as `~key %R~key2`; empty if no key is allowed. */
  describeKeys(): string {
    if (this.allowsAllKeys) return '~*';
    return this.keyPatterns
      .map(({ text, read, write }) => (read && write ? `~${text}` : `%${read ? 'R' : 'W'}~${text}`))
      .join(' ');
  }

  describeChannels(): string {
    if (this.allowsAllChannels) return '&*';
    return this.channelPatterns.map((pattern) => `&${pattern}`).join(' ');
  }

  describe(): string {
    const keys = this.describeKeys();
    const channels = this.describeChannels();
    const parts = [
      keys,
      this.allowsAllChannels ? '' : 'resetchannels',
      channels,
      this.databases.describe(),
      this.commands.describe(),
    ];
    return parts.filter((part) => part !== '').join(' ');
  }

  copyFrom(other: Selector): void {
    this.commands.copyFrom(other.commands);
    this.databases.copyFrom(other.databases);
    this.allowsAllKeys = other.allowsAllKeys;
    this.allowsAllChannels = other.allowsAllChannels;
    this.keyPatterns = [...other.keyPatterns];
    this.keyPositions = new BytesMap(other.keyPositions);
    this.hasPartialKeyPatterns = other.hasPartialKeyPatterns;
    this.channelPatterns = [...other.channelPatterns];
    this.channelSet = new BytesSet(other.channelPatterns);
  }

  private restartKeys(allowsAll: boolean): null {
    this.allowsAllKeys = allowsAll;
    this.keyPatterns = [];
    this.keyPositions.clear();
    return null;
  }

  private restartChannels(allowsAll: boolean): null {
    this.allowsAllChannels = allowsAll;
    this.channelPatterns = [];
    this.channelSet.clear();
    return null;
  }

  private addPartialKeyPattern(rule: string): RuleProblem | null {
    // Without a tilde the pattern is empty.
    const tilde = rule.includes('~') ? rule.indexOf('~') : rule.length;
    const letters = rule.slice(1, tilde);
    let read = false;
    let write = false;
    for (const letter of letters) {
      if (isWord(letter, 'r')) read = true;
      else if (isWord(letter, 'w')) write = true;
      else return 'syntax';
    }
    if (!read && !write) return 'syntax';
    return this.addKeyPattern({ text: rule.slice(tilde + 1), read, write });
  }

  private addKeyPattern(added: KeyPattern): RuleProblem | null {
    if (this.allowsAllKeys) return 'pattern-after-all-keys';
    if (hasBlanks(added.text)) return 'syntax';
    if (added.read !== added.write) this.hasPartialKeyPatterns = true;
    const index = this.keyPositions.get(added.text) ?? this.keyPatterns.length;
    const existing = this.keyPatterns[index];
    if (existing === undefined) {
      this.keyPatterns.push(added);
      this.keyPositions.set(added.text, index);
    } else {
      this.keyPatterns[index] = {
        text: added.text,
        read: existing.read || added.read,
        write: existing.write || added.write,
      };
    }
    return null;
  }

  private addChannelPattern(pattern: string): RuleProblem | null {
    if (this.allowsAllChannels) return 'pattern-after-all-channels';
    if (hasBlanks(pattern)) return 'syntax';
    if (!this.channelSet.has(pattern)) this.channelPatterns.push(pattern);
    this.channelSet.add(pattern);
    return null;
  }
}
