/** The rule for the names of clients and client libraries. */

/** CLIENT LIST separates its fields with spaces, so a name must be printable and have no spaces. Returns the error, or null. */
export function nameProblem(what: string, name: string): string | null {
  for (let i = 0; i < name.length; i++) {
    const code = name.charCodeAt(i);
    if (code < 0x21 || code > 0x7e) {
      return `ERR ${what} cannot contain spaces, newlines or special characters.`;
    }
  }
  return null;
}
