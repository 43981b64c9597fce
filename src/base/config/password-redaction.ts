/**
 * Redacts passwords in error messages that quote user input: the login of a URL, and the value of a misspelled or misplaced password
 * option.
 */
export function withoutPasswords(message: string): string {
  return message
    .replace(/(:\/\/|\brediss?:\/{0,2}).*@/gi, '$1***@')
    .replace(/(\b(?:pass|pwd|auth|requirepass|masterauth)\w*=|'-a(?!')|"-a" ).*?('?)$/gim, '$1***$2');
}
