/**
 * Builds a string from many pieces. V8 keeps the result of `+=` as a tree with 32 bytes for each piece, which the memory
 * limit of scripts would not count. So the pieces are copied into flat strings.
 */

/** This many pieces are joined into one. */
const PIECES_PER_BLOCK = 1024;

export class StringBuilder {
  length = 0;
  private pieces: string[] = [];
  private blocks = '';

  add(piece: string): void {
    this.length += piece.length;
    if (this.pieces.push(piece) < PIECES_PER_BLOCK) return;
    this.blocks += this.pieces.join('');
    this.pieces = [];
  }

  finish(): string {
    return this.blocks + this.pieces.join('');
  }
}
