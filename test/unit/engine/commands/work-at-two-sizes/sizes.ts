/** The three ways in which a command's job grows, and the names in its data. */

export interface Size {
  /** How often a repeatable argument is given. */
  readonly repeats: number;
  /** The elements of a value, the keys of a database, the channels of the server, and the count that a command asks for. */
  readonly elements: number;
  /** The least length of keys, members, values and names. */
  readonly length: number;
  /** Members are numbers, which sets and sorting treat in their own way. */
  readonly hasNumbers: boolean;
}

/** Above the sizes at which a value changes its encoding, so that both runs take the same way. */
const MANY = 100;
/** Ten times this is above the length up to which V8 hashes the characters of a string. */
const LONG = 2000;

export const SHAPES = {
  'many arguments': (factor) => ({
    repeats: MANY * factor,
    elements: MANY * factor,
    length: 0,
    hasNumbers: false,
  }),
  'long arguments': (factor) => ({ repeats: 4, elements: 4, length: LONG * factor, hasNumbers: false }),
  'a large result': (factor) => ({ repeats: 2, elements: MANY * factor, length: 0, hasNumbers: true }),
} satisfies Record<string, (factor: number) => Size>;

export type Shape = keyof typeof SHAPES;

/** Names differ only at their end, and their order is that of their indexes. */
export function nameOf(size: Size, prefix: string, index = 0): string {
  return prefix.padEnd(size.length, 'x') + String(index).padStart(5, '0');
}

export function memberOf(size: Size, index: number): string {
  return size.hasNumbers ? String(1_000_000 + index) : nameOf(size, 'member', index);
}

export function times<T>(count: number, make: (index: number) => T | T[]): T[] {
  return Array.from({ length: count }, (_, index) => make(index)).flat() as T[];
}
