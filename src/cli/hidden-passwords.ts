/** For errors that repeat a user's words: hides the login of a URL, and the value of a misspelled option for a password. */
export function withoutPasswords(message: string): string {
  return message
    .replace(/(:\/\/|\brediss?:\/?).*@/gi, '$1***@')
    .replace(/([-?&](?:pass|pwd|auth|requirepass|masterauth)\w*=|'-a(?!')).*?('?)$/gim, '$1***$2');
}
