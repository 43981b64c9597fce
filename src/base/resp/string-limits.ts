/**
 * The longest strings that this server can hold.
 *
 * A command argument (a key, an element, a whole value) is a JavaScript string, and V8's limit is 512 MiB less 24
 * bytes. A value that commands extend in place is a Buffer, which can be longer. All readers and writers of files and
 * streams support both. docs/reference/compatibility.md#limits describes the limits for users.
 */

/** The longest argument, key, field or element, which is V8's longest string. */
export const MAX_STRING_BYTES = 0x1fffffe8;

/** The longest Buffer that the server allocates, so that its offsets fit 32 bits. */
export const MAX_BUFFER_BYTES = 4 * 1024 * 1024 * 1024;

/** The longest value of type string: a Buffer, less some room for the rest of a payload. */
export const MAX_VALUE_BYTES = 4080 * 1024 * 1024;

/** Redis's error for a string that would exceed the limit. */
export const STRING_TOO_LONG = 'ERR string exceeds maximum allowed size (proto-max-bulk-len)';
