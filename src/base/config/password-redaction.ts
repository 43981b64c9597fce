/** Redacts passwords in error messages, which quote user input and end up in logs. */

/** Redacts the login of a URL, and the value of a misspelled or misplaced password option. */
export function withoutPasswords(message: string): string {
  return message
    .replace(/(:\/\/|\brediss?:\/{0,2}).*@/gi, '$1***@')
    .replace(/(\b(?:pass|pwd|auth|requirepass|masterauth)\w*=|'-a(?!')|"-a" ).*?('?)$/gim, '$1***$2');
}

/** Redacts ACL rules from the first password or hash on, because an unquoted password can span several words. */
export function rulesWithoutPasswords(rules: string): string {
  return rules.replace(/([<>]|(?<![\w:])[#!]).*/s, '$1***');
}

/** The name of a directive whose value is secret. The command line's arguments appear in quotes. */
const SECRET_DIRECTIVE = /^((?:sentinel\s+)?\S*(?:pass|auth|secrets|seed)"?\s).*/is;

/** Redacts a line of a configuration. It works on the text, because a refused line may not split into arguments. */
export function lineWithoutPasswords(line: string): string {
  return withoutPasswords(
    /^"?user\b/i.test(line) ? rulesWithoutPasswords(line) : line.replace(SECRET_DIRECTIVE, '$1***'),
  );
}
