/** Checks JSON from a file or from another member. Unknown fields pass, so that a later release can add some. Pure. */

export type Check<Value> = (value: unknown) => value is Value;

export const isText: Check<string> = (value) => typeof value === 'string';
export const isFlag: Check<boolean> = (value) => typeof value === 'boolean';
export const isCount: Check<number> = (value): value is number =>
  Number.isSafeInteger(value) && Number(value) >= 0;
/** An id or a digest. It may stand in a configuration file without quotes. */
export const isHex: Check<string> = (value): value is string =>
  isText(value) && /^[0-9a-f]{1,64}$/.test(value);

export function oneOf<const Value extends string>(values: readonly Value[]): Check<Value> {
  return (value): value is Value => values.includes(value as Value);
}

export function orNull<Value>(check: Check<Value>): Check<Value | null> {
  return (value) => value === null || check(value);
}

export function optional<Value>(check: Check<Value>): Check<Value | undefined> {
  return (value) => value === undefined || check(value);
}

export function listOf<Value>(check: Check<Value>): Check<readonly Value[]> {
  return (value) => Array.isArray(value) && value.every(check);
}

export function objectOf<Value>(checks: {
  readonly [Key in keyof Value]-?: Check<Value[Key]>;
}): Check<Value> {
  const entries = Object.entries<Check<unknown>>(checks);
  return (value): value is Value =>
    typeof value === 'object' &&
    value !== null &&
    entries.every(([key, check]) => check(Reflect.get(value, key)));
}

/** Null for a text that is not JSON of this shape. */
export function parseJson<Value>(text: string, check: Check<Value>): Value | null {
  try {
    const value: unknown = JSON.parse(text);
    return check(value) ? value : null;
  } catch (error) {
    if (error instanceof SyntaxError) return null;
    throw error;
  }
}
