/**
 * The replies of a server as plain values (RESP2).
 *
 * Strings are bytes in latin1. An integer is a number up to 2^53 and its decimal text above, so that it is never
 * rounded.
 */

/** A reply: a bulk or simple string, an integer, a null, an error, or an array of these. */
export type Reply = string | number | null | ReplyError | Reply[];

/** An error reply. It is a value: a link passes it to the command's callback and never throws it. */
export class ReplyError extends Error {
  override readonly name = 'ReplyError';

  /** @param message the whole text as sent, including the code, one byte per character */
  constructor(message: string) {
    super(message);
  }

  /** The first word of the text: ERR, NOAUTH, LOADING, ... */
  get code(): string {
    const end = this.message.indexOf(' ');
    return end < 0 ? this.message : this.message.slice(0, end);
  }
}

/**
 * Converts a flat array of names and values, the RESP2 form of a map. Values that are not strings are left out.
 * @returns null when the reply is not an array
 */
export function fieldsOf(reply: Reply): Map<string, string> | null {
  if (!Array.isArray(reply)) return null;
  const fields = new Map<string, string>();
  for (let i = 0; i + 1 < reply.length; i += 2) {
    const name = reply[i];
    const value = reply[i + 1];
    if (typeof name === 'string' && typeof value === 'string') fields.set(name, value);
  }
  return fields;
}

/** The elements of an array; none for any other reply. */
export function elementsOf(reply: Reply): readonly Reply[] {
  return Array.isArray(reply) ? reply : [];
}

/** Whether the server does not know the command, or does not permit it. */
export function isDenial(reply: Reply): reply is ReplyError {
  return reply instanceof ReplyError && (reply.code === 'ERR' || reply.code === 'NOPERM');
}
