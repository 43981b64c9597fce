/** Checks that parsed JSON has a form. Unknown fields are kept, because later releases may add some. Pure. */

export type Shape<Value> = (value: unknown) => value is Value;

export const text: Shape<string> = (value) => typeof value === 'string';
export const flag: Shape<boolean> = (value) => typeof value === 'boolean';
export const count: Shape<number> = (value): value is number =>
  Number.isSafeInteger(value) && (value as number) >= 0;

export function matching(pattern: RegExp): Shape<string> {
  return (value): value is string => typeof value === 'string' && pattern.test(value);
}

export function oneOf<const Word extends string>(...words: readonly Word[]): Shape<Word> {
  return (value): value is Word => words.includes(value as Word);
}

export function orNull<Value>(shape: Shape<Value>): Shape<Value | null> {
  return (value) => value === null || shape(value);
}

export function optional<Value>(shape: Shape<Value>): Shape<Value | undefined> {
  return (value) => value === undefined || shape(value);
}

export function listOf<Item>(shape: Shape<Item>): Shape<readonly Item[]> {
  return (value) => Array.isArray(value) && value.every(shape);
}

export const pair: Shape<readonly [number, number]> = (value): value is [number, number] =>
  listOf(count)(value) && value.length === 2;

export function record<Value>(fields: { readonly [Name in keyof Value]: Shape<Value[Name]> }): Shape<Value> {
  const checks = Object.entries<Shape<unknown>>(fields);
  return (value): value is Value =>
    typeof value === 'object' &&
    value !== null &&
    checks.every(([name, shape]) => shape((value as Record<string, unknown>)[name]));
}
