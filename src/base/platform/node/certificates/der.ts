/** Encodes the parts of a certificate in DER, the binary form of ASN.1 (ITU-T X.690). */

const TAGS = {
  boolean: 0x01,
  integer: 0x02,
  bitString: 0x03,
  octetString: 0x04,
  objectId: 0x06,
  utf8Text: 0x0c,
  utcTime: 0x17,
  generalizedTime: 0x18,
  sequence: 0x30,
  set: 0x31,
} as const;

/** The class of context-specific tags, whose meaning depends on their position in a structure. */
const CONTEXT = 0x80;
const CONSTRUCTED = 0x20;

function element(tag: number, content: Uint8Array): Buffer {
  return Buffer.concat([Buffer.from([tag, ...lengthBytes(content.length)]), content]);
}

function lengthBytes(length: number): number[] {
  if (length < 0x80) return [length];
  const bytes = length < 0x100 ? [length] : [length >> 8, length & 0xff];
  return [0x80 | bytes.length, ...bytes];
}

export function sequence(...items: readonly Uint8Array[]): Buffer {
  return element(TAGS.sequence, Buffer.concat(items));
}

export function set(...items: readonly Uint8Array[]): Buffer {
  return element(TAGS.set, Buffer.concat(items));
}

export function contextTagged(number: number, ...items: readonly Uint8Array[]): Buffer {
  return element(CONTEXT | CONSTRUCTED | number, Buffer.concat(items));
}

export function contextTaggedBytes(number: number, bytes: Uint8Array): Buffer {
  return element(CONTEXT | number, bytes);
}

/** @param bytes a positive number, the first byte below 0x80 and not zero unless it is the only one */
export function integer(bytes: readonly number[]): Buffer {
  return element(TAGS.integer, Buffer.from(bytes));
}

export function yes(): Buffer {
  return element(TAGS.boolean, Buffer.from([0xff]));
}

export function octets(bytes: Uint8Array): Buffer {
  return element(TAGS.octetString, bytes);
}

/** @param unusedBits the number of bits at the end of the last byte that do not count */
export function bits(bytes: Uint8Array, unusedBits = 0): Buffer {
  return element(TAGS.bitString, Buffer.concat([Buffer.from([unusedBits]), bytes]));
}

export function utf8(text: string): Buffer {
  return element(TAGS.utf8Text, Buffer.from(text));
}

/** @param id numbers with dots: `2.5.29.17` */
export function objectId(id: string): Buffer {
  const [first, second, ...others] = id.split('.').map(Number) as [number, number, ...number[]];
  return element(TAGS.objectId, Buffer.from([first * 40 + second, ...others.flatMap(base128)]));
}

/** Whole seconds. Certificates have years of two digits until 2049, and of four digits afterwards (RFC 5280). */
export function time(atMs: number): Buffer {
  const digits = new Date(atMs).toISOString().replace(/\.\d+/, '').replace(/[-:T]/g, '');
  return digits < '2050'
    ? element(TAGS.utcTime, Buffer.from(digits.slice(2)))
    : element(TAGS.generalizedTime, Buffer.from(digits));
}

/** Seven bits a byte. All bytes but the last have the highest bit set. */
function base128(number: number): number[] {
  const bytes = [number & 0x7f];
  for (let rest = number >> 7; rest > 0; rest >>= 7) bytes.unshift(0x80 | (rest & 0x7f));
  return bytes;
}
