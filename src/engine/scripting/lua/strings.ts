/** Makes the strings of scripts so that they hold no more memory than the script is charged for. */
import { hasWeakHash } from '../../../base/resp/bytes-map.js';
import { StringBuilder } from '../../../base/resp/string-builder.js';
import { MAX_STRING_BYTES } from '../../../base/resp/string-limits.js';
import type { Machine } from './machine.js';

/** The memory of a string without its characters. */
export const STRING_BYTES = 16;
/** V8 copies shorter strings. Longer ones may be views of another string, or trees of their pieces. */
const MIN_VIEW_LENGTH = 13;
/** A view into a string of up to this length wastes little memory. */
const MAX_VIEWED_LENGTH = 256;

/** A builder that fails with `not enough memory` before its string exceeds the script's memory. */
export function builderFor({ heap }: Machine): StringBuilder {
  return new StringBuilder(Math.min(heap.limitBytes, MAX_STRING_BYTES));
}

/** Ends a string from {@link builderFor}, and counts it. */
export function finishFor(machine: Machine, builder: StringBuilder): string {
  machine.account(builder.length);
  return builder.finish();
}

/** A part of a string. It is copied, because the result of `slice` would keep the whole string alive. */
export function substring(machine: Machine, text: string, start: number, end: number): string {
  const part = text.slice(start, end);
  if (part.length < MIN_VIEW_LENGTH || text.length <= MAX_VIEWED_LENGTH || part.length === text.length)
    return part;
  machine.account(STRING_BYTES + part.length);
  return ` ${part}`.slice(1);
}

/** Makes V8 replace the tree of a concatenation, with 32 bytes for each piece, by its characters. */
export function flatten(text: string): void {
  if (text.length >= MIN_VIEW_LENGTH) /^/.test(text);
}

/** V8 keeps one copy of each property name, and compares two such strings by their addresses. */
export function interned(text: string): string {
  return hasWeakHash(text) ? text : Object.keys({ [text]: true })[0];
}
