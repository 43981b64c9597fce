/**
 * Text that keeps bytes which are not UTF-8, for the arguments of a process. Such a byte is a lone surrogate from U+DC80 to
 * U+DCFF, as in Python's `surrogateescape`. Decoded UTF-8 never contains a lone surrogate, so no text is ambiguous.
 */

const FIRST_ESCAPE = 0xdc00;
/** With the flag `u`, the second half of a pair of surrogates does not match. */
const ESCAPED_BYTE = /([\udc80-\udcff])/u;
/** A character of several bytes as RFC 3629 allows it, or else one byte that is not ASCII. */
const SEQUENCE_OR_BYTE = new RegExp(
  [
    '[\\xc2-\\xdf][\\x80-\\xbf]',
    '(?:\\xe0[\\xa0-\\xbf]|\\xed[\\x80-\\x9f]|[\\xe1-\\xec\\xee\\xef][\\x80-\\xbf])[\\x80-\\xbf]',
    '(?:\\xf0[\\x90-\\xbf]|\\xf4[\\x80-\\x8f]|[\\xf1-\\xf3][\\x80-\\xbf])[\\x80-\\xbf]{2}',
    '[\\x80-\\xff]',
  ].join('|'),
  'g',
);

/** Decodes UTF-8, and escapes all other bytes. `bytes` has one character per byte. */
export function decodeEscaping(bytes: string): string {
  return bytes.replace(SEQUENCE_OR_BYTE, (found) =>
    found.length === 1
      ? String.fromCharCode(FIRST_ESCAPE + found.charCodeAt(0))
      : Buffer.from(found, 'latin1').toString('utf8'),
  );
}

/** Encodes text as UTF-8, and restores escaped bytes. The result has one character per byte. */
export function encodeUnescaping(text: string): string {
  const parts = text.split(ESCAPED_BYTE).map((part, index) =>
    // The captured separators are at the odd indexes.
    index % 2 === 1
      ? String.fromCharCode(part.charCodeAt(0) - FIRST_ESCAPE)
      : Buffer.from(part, 'utf8').latin1Slice(),
  );
  return parts.join('');
}
