/** Redacts passwords in error messages, which quote user input and end up in logs. */

/** Redacts the login of a URL, and the value of a misspelled or misplaced option. */
export function withoutPasswords(message: string): string {
  return message
    .replace(/(:\/\/|\brediss?:\/{0,2}).*@/gi, '$1***@')
    .replace(/('-[\w-]+=|\b(?:pass|pwd|auth|requirepass|masterauth)\w*=|'-a(?!')).*?('?)$/gim, '$1***$2');
}

/** Only a selector without passwords or a rule about a command is quoted, because any other word may be a password without its `>`, or a part of one. */
export function quotableRule(rule: string): string {
  return /^([+-]@?[a-z|-]+|\([^<>#!]*\))$/i.test(rule) ? rule : '***';
}
