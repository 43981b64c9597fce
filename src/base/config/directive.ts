/**
 * The definition of a configuration directive. One table of these drives parsing, CONFIG GET, SET and REWRITE, and
 * the command line.
 *
 * A directive has a value type (how text becomes a value and back) and traits (whether it can change at run time,
 * whether it is listed). The directives themselves are in directives/, by topic.
 */

/** The result of parsing a value: the value, or the reason for its refusal (the end of Redis's error text). */
export type Parsed<Value> = { readonly value: Value } | { readonly refusal: string };

export interface ParseContext<Value> {
  readonly present: Value;
  /** Whether an earlier line of the same load has set this directive. `save` lines accumulate. */
  readonly repeated: boolean;
  /** The value comes from a file or the command line, not from CONFIG SET. */
  readonly atStart: boolean;
  /** Changes the working directory for `dir`. Returns the new path, or the reason for the failure. */
  changeDirectory(path: string): Parsed<string>;
}

export interface RewriteLine {
  readonly text: string;
  /** Write the line even if the file has no line of this option, because the value is not the default. */
  readonly force: boolean;
}

/** Converts the text of a directive to a value and back. */
export interface ValueType<Value> {
  /** True for any number of arguments, false for exactly one. In a file, a single argument is split at its spaces. */
  readonly takesMultipleArgs: boolean;
  /** The value is one word of a fixed list. */
  readonly isChoice?: boolean;
  parse(args: readonly string[], context: ParseContext<Value>): Parsed<Value>;
  /** The reply of CONFIG GET, which `parse` accepts. */
  format(value: Value): string;
  /** Formats the value so that `parse` restores it exactly. Needed by types whose CONFIG GET reply omits a part, as Redis's does. */
  formatComplete?(value: Value): string;
  equals(a: Value, b: Value): boolean;
  /** The arguments of a line that cancels earlier lines. Needed by types whose value can be written as no line at all. */
  readonly clearingArgs?: string;
  /** Further lines add to the value instead of replacing it. */
  readonly isCumulative?: boolean;
  /** The text after the name for each line of a rewritten file. An empty list removes the directive from the file. */
  rewrite(value: Value, defaultValue: Value): readonly RewriteLine[];
}

/**
 * The effect of a directive in this server.
 * - `full`: as in Redis.
 * - `none`: accepted for compatibility; it concerns nothing that exists in this server.
 */
export type Effect = 'full' | 'none';

/** The properties of a directive that do not depend on its values. */
export interface Traits {
  /** The second name, older or newer. Files, CONFIG GET and CONFIG SET accept both names. */
  readonly alias?: string;
  /**
   * CONFIG GET lists the alias only when it is requested by its exact name, because tools for Redis 7.2 do not know that the directive is
   * immutable.
   */
  readonly hidesAlias?: boolean;
  /** Can only be set at start. */
  readonly immutable?: boolean;
  /** CONFIG GET lists the directive only by its exact name, not by a pattern. Directives specific to Vedette are never hidden. */
  readonly hidden?: boolean;
  /** `CONFIG GET *` omits the directive, because tools for Redis set all listed directives that they do not know to be immutable. */
  readonly isLeftOutOfAll?: boolean;
  /** Only a member of `vedette serve` sets it, at its own server. The reference and the samples omit it. */
  readonly isInternal?: boolean;
  /** CONFIG SET requires `enable-protected-configs`. */
  readonly protected?: boolean;
  /** CONFIG SET is refused while a dataset is loaded. */
  readonly deniedWhileLoading?: boolean;
  /** MONITOR, SLOWLOG and logs do not show the value. */
  readonly sensitive?: boolean;
  /** CONFIG SET applies even an unchanged value, because the directive names a file whose content may have changed. */
  readonly appliesAgain?: boolean;
  /** `full` when absent. */
  readonly effect?: Effect;
  /** Returns the part of a value that has no effect, such as some of its letters; empty if there is none. */
  readonly ineffectivePart?: (value: string) => string;
  /**
   * Redis 7.2 does not know the directive, and perhaps only one of Redis 8.8 and Valkey 9.1 does. A rewritten file has no line with the
   * default value, so that the file suits as many servers as possible.
   */
  readonly isRecent?: boolean;
  /**
   * Returns the reason if a cluster node cannot use a value, otherwise null. A server without cluster mode accepts
   * such a value at start.
   */
  readonly clusterCheck?: (value: string) => string | null;
}

export interface Directive<Value> extends Traits {
  readonly type: ValueType<Value>;
  readonly defaultValue: Value;
}

// oxlint-disable-next-line typescript/no-explicit-any -- a table of directives of all value types
export type DirectiveTable = Readonly<Record<string, Directive<any>>>;

export type ValuesOf<Table extends DirectiveTable> = {
  -readonly [Name in keyof Table]: Table[Name] extends Directive<infer Value> ? Value : never;
};

export function accepted<Value>(value: Value): Parsed<Value> {
  return { value };
}

export function refused(refusal: string): { readonly refusal: string } {
  return { refusal };
}
