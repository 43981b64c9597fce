/**
 * The configuration of one server. Every directive is a plain property. Its value can change at start, by CONFIG SET (all or nothing), and
 * by the server itself.
 *
 * The directives are declared in directives/. This file names one only where a mode or the operating system changes its value. A component
 * reads a directive when it needs the value. A component that derives state from directives subscribes to them
 * ({@link ServerConfig.follow}), so the same function builds that state at the start and after each change.
 */

import { pushAll } from '../platform/arrays.js';
import { matchesGlob } from '../resp/glob.js';
import { bytesFromText, textFromBytes, toLowerAscii } from '../resp/ascii.js';
import type { Processes } from '../platform/platform.js';
import { systemErrorText } from '../platform/system-errors.js';
import { findConflict } from './directive-conflicts.js';
import { DIRECTIVES } from './directives/index.js';
import type { ConfigValues, DirectiveName } from './directives/index.js';
import { accepted, refused } from './directive.js';
import type { Directive, ParseContext, Parsed, RewriteLine } from './directive.js';
import type { OptionLines } from './rewriter.js';

/** The working directory of the process, which `dir` changes. */
export type WorkingDirectory = Pick<Processes, 'workingDirectory' | 'changeDirectory'>;

/** A sentinel has another default port and no protected mode. */
export type ConfigMode = 'server' | 'sentinel';

/** Applies the values of directives to a component. It sees only the directives that it follows, so it cannot miss a change. */
export type ConfigSubscriber<Name extends DirectiveName> = (
  values: Readonly<Pick<ConfigValues, Name>>,
) => void;

/**
 * Applies a change that can fail, such as listening on another port. Called once for each CONFIG SET, with the
 * changed directives for which it is registered; `values` already has the new values. Calls back with null or with
 * the reason for the failure. After a failure it is called again with the old values.
 */
export type Applier = (changed: ReadonlySet<DirectiveName>, done: (problem: string | null) => void) => void;

export interface SetPermissions {
  /** `enable-protected-configs` allows this client to change protected directives. */
  readonly protectedAllowed: boolean;
  readonly loading: boolean;
}

interface NamedDirective {
  /** The newer name, under which the value is stored. */
  readonly name: DirectiveName;
  /** The name in the request: the newer name or the alias. */
  readonly foundAs: string;
  readonly directive: Directive<unknown>;
}

interface RegisteredApplier {
  readonly names: ReadonlySet<DirectiveName>;
  readonly isAsync: boolean;
  readonly applier: Applier;
}

interface RegisteredSubscriber {
  readonly names: ReadonlySet<DirectiveName>;
  readonly subscriber: ConfigSubscriber<DirectiveName>;
}

interface Change {
  readonly name: DirectiveName;
  readonly foundAs: string;
  readonly previous: unknown;
}

const LOADING_ERROR = 'LOADING Redis is loading the dataset in memory';

/** All directives by all their names, in the order of the table. */
function namesOfTable(): ReadonlyMap<string, NamedDirective> {
  const byName = new Map<string, NamedDirective>();
  for (const [key, entry] of Object.entries(DIRECTIVES)) {
    const name = key as DirectiveName;
    const directive: Directive<unknown> = entry;
    byName.set(name, { name, foundAs: name, directive });
    if (directive.alias !== undefined)
      byName.set(directive.alias, { name, foundAs: directive.alias, directive });
  }
  return byName;
}

const BY_NAME = namesOfTable();

/** Accepts an alias, and ignores case. Returns the newer name, or null for an unknown one. */
export function directiveNameOf(name: string): DirectiveName | null {
  return BY_NAME.get(toLowerAscii(name))?.name ?? null;
}

function failure(argument: string, reason: string): string {
  return `ERR CONFIG SET failed (possibly related to argument '${argument}') - ${reason}`;
}

/** CONFIG SET passes all arguments of a directive in one string, separated by single spaces. */
function argsOfValue(directive: Directive<unknown>, value: string): string[] {
  if (!directive.type.takesMultipleArgs) return [value];
  return value === '' ? [] : value.split(' ');
}

export class ServerConfig {
  /** The value of every directive, in plain properties that are fast enough to read for every request. */
  readonly values: Readonly<ConfigValues>;
  /** Absolute path of the configuration file; null when there is none. */
  filePath: string | null = null;

  private readonly settable: Record<DirectiveName, unknown>;
  private readonly setAtStart = new Set<DirectiveName>();
  /** The values from included files. CONFIG REWRITE does not change those files. */
  private readonly includedValues = new Map<DirectiveName, unknown>();
  private readonly subscribers: RegisteredSubscriber[] = [];
  private readonly appliers: RegisteredApplier[] = [];
  private readonly rewriteSources: (() => readonly OptionLines[])[] = [];
  private readonly rewriteExclusions = new Map<DirectiveName, () => boolean>();
  private readonly waitingSets: (() => void)[] = [];
  private isApplying = false;

  constructor(
    private readonly processes: WorkingDirectory,
    readonly mode: ConfigMode = 'server',
  ) {
    const defaults = Object.entries(DIRECTIVES).map(([name, { defaultValue }]): [string, unknown] => [
      name,
      defaultValue,
    ]);
    // An object created with all its properties stays in V8's fast mode; one that grows by 200 assignments does not.
    this.settable = Object.fromEntries(defaults) as Record<DirectiveName, unknown>;
    this.values = this.settable as ConfigValues;
    this.assign('dir', bytesFromText(processes.workingDirectory));
    if (mode === 'sentinel') {
      this.assign('port', 26379);
      this.assign('protected-mode', false);
    }
  }

  /**
   * Sets a directive at start, including immutable ones, before any component follows it.
   * @param name any name, in any case
   * @param isIncluded true for a line of an included file
   * @returns the reason for a refusal, or null
   */
  configure(name: string, args: readonly string[], isIncluded = false): string | null {
    const found = BY_NAME.get(toLowerAscii(name));
    if (found === undefined) return 'Bad directive or wrong number of arguments';
    if (!found.directive.type.takesMultipleArgs && args.length !== 1) return 'wrong number of arguments';
    const parsed = this.parse(found, args, { atStart: true, repeated: this.setAtStart.has(found.name) });
    if ('refusal' in parsed) return parsed.refusal;
    this.settable[found.name] = parsed.value;
    this.setAtStart.add(found.name);
    if (isIncluded) this.includedValues.set(found.name, parsed.value);
    return null;
  }

  /**
   * Stores a value that the server has changed itself: the master's address after REPLICAOF, or a password set by an ACL command. No
   * subscriber is called, because the caller applies the change.
   */
  assign<Name extends DirectiveName>(name: Name, value: ConfigValues[Name]): void {
    this.settable[name] = value;
  }

  /** Whether the server is in durable mode, in which a write needs the acknowledgements of replicas. */
  get isDurable(): boolean {
    return this.values['min-replicas-to-acknowledge'] > 0;
  }

  /** Calls `subscriber` now, and once after each CONFIG SET that changes any of these directives. */
  follow<Name extends DirectiveName>(names: readonly Name[], subscriber: ConfigSubscriber<Name>): void {
    this.subscribers.push({ names: new Set<DirectiveName>(names), subscriber });
    subscriber(this.values);
  }

  /**
   * Registers the function that applies changes of these directives and can refuse them. Only for a resource that is acquired in a separate
   * start-up step that can fail: a port, a certificate, the log. Use {@link follow} otherwise.
   * @param options.isAsync the applier may call back after it has returned
   */
  applyWith(
    names: readonly DirectiveName[],
    applier: Applier,
    options: { readonly isAsync?: boolean } = {},
  ): void {
    this.appliers.push({ names: new Set<DirectiveName>(names), isAsync: options.isAsync ?? false, applier });
  }

  /** Whether CONFIG SET of these directives may finish after {@link set} has returned. */
  mayBeAsync(names: readonly string[]): boolean {
    const slow = this.appliers.filter(({ isAsync }) => isAsync);
    return names.some((name) => {
      const directive = directiveNameOf(name);
      return directive !== null && slow.some((each) => each.names.has(directive));
    });
  }

  /** Registers further lines of a rewritten file, such as `user` and `sentinel ...`. */
  addRewriteSource(source: () => readonly OptionLines[]): void {
    this.rewriteSources.push(source);
  }

  /** While `isOutdated`, a rewritten file gives the directive its default value. */
  excludeFromRewrites(name: DirectiveName, isOutdated: () => boolean): void {
    this.rewriteExclusions.set(name, isOutdated);
  }

  /** CONFIG GET: the names and values of all directives that match a pattern, each once. */
  get(patterns: readonly string[]): [name: string, value: string][] {
    const matches = new Map<string, string>();
    for (const pattern of patterns) {
      if (!/[[*?]/.test(pattern)) {
        const found = BY_NAME.get(toLowerAscii(pattern));
        if (found !== undefined && !matches.has(pattern)) matches.set(pattern, this.format(found));
        continue;
      }
      for (const [name, found] of BY_NAME) {
        if (found.directive.hidden === true || matches.has(name)) continue;
        if (found.directive.isLeftOutOfAll === true && pattern === '*') continue;
        if (found.directive.hidesAlias === true && name !== found.name) continue;
        if (matchesGlob(pattern, name, true)) matches.set(name, this.format(found));
      }
    }
    return [...matches];
  }

  /** The text with which CONFIG SET restores the current value. CONFIG GET may show less. */
  completeText(name: DirectiveName): string {
    const { type }: Directive<unknown> = DIRECTIVES[name];
    return type.formatComplete?.(this.settable[name]) ?? type.format(this.settable[name]);
  }

  get includedNames(): DirectiveName[] {
    return [...this.includedValues.keys()];
  }

  /** The reason why CONFIG SET would not parse a value; null if it would. Not for `dir`, whose parser changes the working directory. */
  problemOfValue(name: string, value: string): string | null {
    const parsed = this.parseValue(name, value);
    return 'refusal' in parsed ? parsed.refusal : null;
  }

  /** The value that CONFIG SET would give a directive. Not for `dir`, whose parser changes the working directory. */
  parseValue(name: string, value: string): Parsed<unknown> {
    const found = BY_NAME.get(toLowerAscii(name));
    if (found === undefined) return { refusal: 'unknown directive' };
    return this.parse(found, argsOfValue(found.directive, value), { atStart: false, repeated: false });
  }

  /** Whether logs must not show the directive's value. */
  isSensitive(name: string): boolean {
    return BY_NAME.get(toLowerAscii(name))?.directive.sensitive === true;
  }

  /**
   * CONFIG SET: changes all the directives or none.
   * @param done called with null or with the complete error reply. It is called before this method returns, unless an
   * applier takes time, for example to listen on another port.
   */
  set(
    pairs: readonly (readonly [name: string, value: string])[],
    permissions: SetPermissions,
    done: (error: string | null) => void,
  ): void {
    if (this.isApplying) {
      this.waitingSets.push(() => this.set(pairs, permissions, done));
      return;
    }
    const targets = this.findTargets(pairs, permissions);
    if (typeof targets === 'string') {
      done(targets);
      return;
    }
    const directory = this.values.dir;
    const changes: Change[] = [];
    for (const { found, value } of targets) {
      const { name, foundAs } = found;
      const parsed = this.parse(found, argsOfValue(found.directive, value), {
        atStart: false,
        repeated: false,
      });
      if ('refusal' in parsed) {
        this.restore(changes, directory);
        done(failure(foundAs, parsed.refusal));
        return;
      }
      const previous = this.settable[name];
      const isSame = found.directive.type.equals(previous, parsed.value);
      if (isSame && found.directive.appliesAgain !== true) continue;
      changes.push({ name, foundAs, previous });
      this.settable[name] = parsed.value;
    }
    const conflict = findConflict(this.values);
    if (conflict !== null) {
      this.restore(changes, directory);
      done(failure(changes[0]?.foundAs ?? conflict.name, conflict.reason));
      return;
    }
    this.isApplying = true;
    this.applyAll(changes, (problem, culprit) => {
      if (problem === null) {
        this.finishSet(() => {
          this.notifySubscribers(changes);
          done(null);
        });
        return;
      }
      this.restore(changes, directory);
      this.applyAll(changes, () => {
        this.finishSet(() => {
          done(failure(culprit, problem));
        });
      });
    });
  }

  /** Text values that a cluster node cannot use, with the reasons. */
  invalidForCluster(): { readonly name: DirectiveName; readonly reason: string }[] {
    const unfit: { readonly name: DirectiveName; readonly reason: string }[] = [];
    for (const { name, foundAs, directive } of BY_NAME.values()) {
      const value = this.settable[name];
      if (foundAs !== name || typeof value !== 'string') continue;
      const reason = directive.clusterCheck?.(value) ?? null;
      if (reason !== null) unfit.push({ name, reason });
    }
    return unfit;
  }

  /** The lines of a rewritten file, for every directive and from the registered sources. */
  rewriteLines(): OptionLines[] {
    const options: OptionLines[] = [];
    for (const { name, foundAs, directive } of BY_NAME.values()) {
      if (foundAs !== name) continue;
      // In a cluster the master comes from nodes.conf, and the server refuses a file with `replicaof`.
      const skipped =
        (this.mode === 'sentinel' && name === 'save') ||
        (this.values['cluster-enabled'] && name === 'replicaof');
      const lines = skipped ? [] : this.linesOf(name, directive);
      options.push({
        option: name,
        lines: lines.map(({ text, force }) => ({ text: `${name} ${text}`, force })),
      });
    }
    for (const source of this.rewriteSources) pushAll(options, source());
    return options;
  }

  /**
   * One sentence for the log about each of these directives whose value has no effect in this server. A default value
   * counts only for a recent directive in the configuration, because the sample file of Redis 7.2 names all others.
   */
  ineffectiveDirectives(names: readonly string[] = Object.keys(DIRECTIVES)): string[] {
    const sentences: string[] = [];
    for (const given of names) {
      const found = BY_NAME.get(toLowerAscii(given));
      if (found === undefined) continue;
      const { name, directive } = found;
      const { effect, type, defaultValue, isRecent = false } = directive;
      const isSet =
        !type.equals(this.settable[name], defaultValue) || (isRecent && this.setAtStart.has(name));
      const part = directive.ineffectivePart?.(this.format(found)) ?? '';
      if (effect === 'none' && isSet) {
        sentences.push(`The directive '${name}' is accepted, but has no effect in this server`);
      } else if (part !== '') {
        sentences.push(
          `The directive '${name}' is accepted, but '${part}' in it has no effect in this server`,
        );
      }
    }
    return sentences;
  }

  private linesOf(
    name: DirectiveName,
    { type, defaultValue, isRecent, sensitive }: Directive<unknown>,
  ): readonly RewriteLine[] {
    const value = this.rewriteExclusions.get(name)?.() === true ? defaultValue : this.settable[name];
    const lines = type.rewrite(value, defaultValue);
    if (!this.includedValues.has(name))
      return isRecent === true && type.equals(value, defaultValue) ? [] : lines;
    // The included file is read again at the next start. These lines restore the values that have changed since.
    const hasChanged = !type.equals(this.includedValues.get(name), value);
    // A copy of a password would override its next edit in the included file.
    if (sensitive === true && !hasChanged) return [];
    const needsClearing = type.isCumulative === true || (hasChanged && lines.length === 0);
    return [
      ...(needsClearing && type.clearingArgs !== undefined ? [{ text: type.clearingArgs, force: true }] : []),
      ...lines.map(({ text, force }) => ({ text, force: force || hasChanged })),
    ];
  }

  private format({ name, directive }: NamedDirective): string {
    return directive.type.format(this.settable[name]);
  }

  private parse(
    { name, directive }: NamedDirective,
    args: readonly string[],
    origin: Pick<ParseContext<unknown>, 'atStart' | 'repeated'>,
  ): Parsed<unknown> {
    const context: ParseContext<unknown> = {
      ...origin,
      present: this.settable[name],
      changeDirectory: (path) => this.enterDirectory(path),
    };
    return directive.type.parse(args, context);
  }

  private enterDirectory(path: string): Parsed<string> {
    const { processes } = this;
    try {
      processes.changeDirectory(textFromBytes(path));
      return accepted(bytesFromText(processes.workingDirectory));
    } catch (error) {
      return refused(systemErrorText(error));
    }
  }

  /** Finds the directives that CONFIG SET changes, or returns the error that forbids the change. */
  private findTargets(
    pairs: readonly (readonly [string, string])[],
    permissions: SetPermissions,
  ): { readonly found: NamedDirective; readonly value: string }[] | string {
    const targets: { readonly found: NamedDirective; readonly value: string }[] = [];
    for (const [argument, value] of pairs) {
      const found = BY_NAME.get(toLowerAscii(argument));
      if (found === undefined) {
        return `ERR Unknown option or number of arguments for CONFIG SET - '${argument}'`;
      }
      const { directive } = found;
      if (directive.immutable === true) return failure(argument, "can't set immutable config");
      if (directive.protected === true && !permissions.protectedAllowed) {
        return failure(argument, "can't set protected config");
      }
      if (directive.deniedWhileLoading === true && permissions.loading) return LOADING_ERROR;
      if (targets.some((target) => target.found.name === found.name)) {
        return failure(argument, 'duplicate parameter');
      }
      targets.push({ found, value });
    }
    return targets;
  }

  private restore(changes: readonly Change[], directory: string): void {
    for (const { name, previous } of changes) this.settable[name] = previous;
    if (changes.some(({ name }) => name === 'dir')) this.enterDirectory(directory);
  }

  /** Runs the appliers of the changed directives in order, until one fails. */
  private applyAll(
    changes: readonly Change[],
    done: (problem: string | null, culprit: string) => void,
  ): void {
    const changed = new Set(changes.map(({ name }) => name));
    const concerned = this.appliers.filter(({ names }) => !names.isDisjointFrom(changed));
    const next = (index: number): void => {
      const entry = concerned[index];
      if (entry === undefined) {
        done(null, '');
        return;
      }
      const applierChanges = changes.filter(({ name }) => entry.names.has(name));
      entry.applier(new Set(applierChanges.map(({ name }) => name)), (problem) => {
        if (problem === null) next(index + 1);
        else done(problem, applierChanges[0]?.foundAs ?? '');
      });
    };
    next(0);
  }

  private notifySubscribers(changes: readonly Change[]): void {
    for (const { names, subscriber } of this.subscribers) {
      if (changes.some(({ name }) => names.has(name))) subscriber(this.values);
    }
  }

  private finishSet(conclude: () => void): void {
    this.isApplying = false;
    conclude();
    this.waitingSets.shift()?.();
  }
}
