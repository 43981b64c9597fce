/** Reads and changes single lines of the configuration files that an earlier run left. Pure. */

/** The value in the last line that begins with this directive; null if there is no such line. */
export function valueOf(lines: readonly string[], directive: string): string | null {
  const pattern = lineWith(directive);
  return lines.map((line) => pattern.exec(line)?.[1] ?? null).findLast((value) => value !== null) ?? null;
}

/** A null value removes the directive's line. */
export function withValue(lines: readonly string[], directive: string, value: string | null): string[] {
  const pattern = lineWith(directive);
  const others = lines.filter((line) => !pattern.test(line));
  return value === null ? others : [...others, `${directive} ${value}`];
}

function lineWith(directive: string): RegExp {
  const escaped = directive.split(' ').map((word) => RegExp.escape(word));
  return new RegExp(`^\\s*${escaped.join('\\s+')}\\s+(.*?)\\s*$`, 'i');
}
