/** For errors that repeat a user's words: hides the login of a URL, and the value of a misspelled or misplaced option for a password. */
export function withoutPasswords(message: string): string {
  return message
    .replace(/(:\/\/|\brediss?:\/{0,2}).*@/gi, '$1***@')
    .replace(/(\b(?:pass|pwd|auth|requirepass|masterauth)\w*=|'-a(?!')|"-a" ).*?('?)$/gim, '$1***$2');
}
