/**
 * Reads the payload of a large value in slices of a few milliseconds: first its checksum, then the value. The outcome
 * is the same as that of {@link DumpDecoder.decodeText}.
 */
import type { EncodingLimits, Value } from '../../keyspace/values/value.js';
import { Crc64 } from '../../rdb/crc64.js';
import { decoding, hasNoChecksum, WRONG_FOOTER, type DecodedDump } from './dump-payload.js';
import { isReadableVersion } from '../../rdb/dialect.js';
import { FOOTER_BYTES } from '../../rdb/format.js';
import { RdbInput } from '../../rdb/input.js';
import { builderFor, type ValueBuilder } from './value-builder.js';

/** The bytes per slice while the checksum is calculated. */
const SUMMED_BYTES = 1024 * 1024;
/** The bytes per slice while elements are built, which takes about fifty times as long per byte. */
const BUILT_BYTES = 32 * 1024;
const INCOMPLETE = Symbol('incomplete');

export class LargeDumpReader {
  private readonly bytes: Buffer;
  private readonly crc = new Crc64();
  private readonly input = new RdbInput();
  private copiedBytes = 0;
  private builder: ValueBuilder | null = null;
  private decoded: DecodedDump<Value> | null = null;

  /** @param payload a byte string that is longer than a footer */
  constructor(
    private readonly payload: string,
    private readonly limits: EncodingLimits,
    private readonly verifiesChecksum: boolean,
  ) {
    this.bytes = Buffer.allocUnsafeSlow(payload.length);
  }

  /** The result. Null until the whole payload has been read. */
  get outcome(): DecodedDump<Value> | null {
    return this.decoded;
  }

  /** Reads a slice. Returns true when there is an outcome. */
  readOn(): boolean {
    if (this.decoded !== null) return true;
    if (this.copiedBytes < this.payload.length) this.copySlice();
    else this.buildSlice();
    return this.decoded !== null;
  }

  private copySlice(): void {
    const { bytes, payload, copiedBytes } = this;
    const end = Math.min(payload.length, copiedBytes + SUMMED_BYTES);
    bytes.latin1Write(payload.slice(copiedBytes, end), copiedBytes);
    const checksumAt = payload.length - 8;
    if (this.verifiesChecksum) this.crc.update(bytes, copiedBytes, Math.min(end, checksumAt));
    this.copiedBytes = end;
    if (end < payload.length) return;
    const isChecksumRight =
      !this.verifiesChecksum || this.crc.equals(bytes, checksumAt) || hasNoChecksum(bytes, payload.length);
    const footer = payload.length - FOOTER_BYTES;
    this.input.version = bytes.readUInt16LE(footer);
    if (!isChecksumRight || !isReadableVersion(this.input.version)) this.decoded = WRONG_FOOTER;
    else this.input.restart(bytes, footer);
  }

  private buildSlice(): void {
    const { input } = this;
    const endOffset = input.offset + BUILT_BYTES;
    const built = decoding<Value | typeof INCOMPLETE>(() => {
      const builder = (this.builder ??= builderFor(input.valueType(), this.limits));
      while (input.offset < endOffset) if (builder.step(input)) return builder.value();
      return INCOMPLETE;
    });
    if (!built.ok) this.decoded = built;
    else if (built.content !== INCOMPLETE) this.decoded = { ok: true, content: built.content };
  }
}
