/** Parses numbers of the command line like C: text after the digits is ignored, and text without digits is 0. */

export function leadingInteger(text: string): number {
  return Number(/^-?[0-9]{1,15}/.exec(text)?.[0] ?? 0);
}

export function leadingFraction(text: string): number {
  return Number.parseFloat(text) || 0;
}

/** Parses a whole argument like C's `strtol`: leading blanks and a sign are allowed, and an empty argument is 0. */
export function strictInteger(text: string): number | null {
  return /^([ \t\n\v\f\r]*[+-]?[0-9]+)?$/.test(text) ? Number(text) : null;
}

/** Whether the number is a valid repeat count. */
export function isRepetition(count: number): boolean {
  return count > 0 && Number.isSafeInteger(count);
}
