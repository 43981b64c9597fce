/**
 * Builds a string from many pieces. V8 keeps the result of `+=` as a tree with 32 bytes for each piece, so the pieces are
 * copied into flat strings.
 */
import { MAX_STRING_BYTES } from './string-limits.js';

const PIECES_PER_BLOCK = 1024;
/** The characters for one call of `String.replace`. V8 lists all matches first, and ends the process if the list is too long. */
const CHARACTERS_PER_REPLACE = 64 * 1024;

export class StringBuilder {
  length = 0;
  private pieces: string[] = [];
  private blocks = '';

  constructor(private readonly maxBytes = MAX_STRING_BYTES) {}

  /** @throws RangeError if the string becomes too long */
  add(piece: string): void {
    this.length += piece.length;
    if (this.length > this.maxBytes) throw new RangeError('Invalid string length');
    if (this.pieces.push(piece) < PIECES_PER_BLOCK) return;
    this.blocks += this.pieces.join('');
    this.pieces = [];
  }

  /** Adds a text in which single characters are replaced. The pattern must be global. */
  addReplaced(text: string, characters: RegExp, replace: (character: string) => string): this {
    for (let at = 0; at < text.length; at += CHARACTERS_PER_REPLACE) {
      this.add(text.slice(at, at + CHARACTERS_PER_REPLACE).replace(characters, replace));
    }
    return this;
  }

  finish(): string {
    return this.blocks + this.pieces.join('');
  }
}
