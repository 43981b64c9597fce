/** Formats command lines for a report, which may be shared with others. Pure. */

/** Joins arguments with shell quoting. */
export function commandLineOf(args: readonly string[]): string {
  return args
    .map(withoutSecrets)
    .map((word) => (/^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`))
    .join(' ');
}

/** Hides the passwords in URLs, and the values of variables and options that are named like secrets. A `$VARIABLE` stays. */
export function withoutSecrets(command: string): string {
  return command
    .replace(/(:\/\/[^\s:@/]*:)(?!\$)\S+@/g, '$1***@')
    .replace(
      /((?:\b\w*(?:pass|secret|token|_key)\w*=|--[\w-]*(?:pass|secret|token)[\w-]*[= ]))(?!"?\$)("[^"]*"|'[^']*'|\S+)/gi,
      '$1***',
    );
}
