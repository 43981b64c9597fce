/** Serializes the current content of a large value piece by piece, so that the server can serve its clients between two pieces. */
import type { DetachedValue, Value } from '../../data/keyspace/value.js';
import { DumpEncoder, type DumpOptions } from '../persistence/rdb/dump-payload.js';
import type { Dialect } from '../../data/rdb/dialect.js';

export class LargeValueSerializer {
  readonly pieces: Buffer[] = [];
  sizeBytes = 0;
  private readonly frozen: DetachedValue;
  private readonly rest: Generator<Buffer, void>;

  constructor(value: Value, options: DumpOptions, dialect?: Dialect) {
    this.frozen = value.freeze();
    this.rest = new DumpEncoder(options).pieces(this.frozen, dialect);
  }

  /** Serializes the next piece, of about 16 KiB. Returns its size, or 0 when the payload is complete. */
  serializeNext(): number {
    const { value: piece } = this.rest.next();
    if (piece === undefined) {
      this.frozen.free();
      return 0;
    }
    this.pieces.push(piece);
    this.sizeBytes += piece.length;
    return piece.length;
  }
}
