/**
 * Reads the payload of a large value in slices of a few milliseconds: first its checksum, then the value. The outcome
 * is the same as that of {@link decodeDumpPayload}.
 */
import type { EncodingLimits } from '../../../data/keyspace/encoding-limits.js';
import type { DetachedValue } from '../../../data/keyspace/value.js';
import { Crc64 } from '../../../data/rdb/crc64.js';
import { decoding, hasNoChecksum, WRONG_FOOTER, type DecodedDump } from './dump-payload.js';
import { isReadableVersion } from '../../../data/rdb/dialect.js';
import { FOOTER_BYTES } from '../../../data/rdb/format.js';
import { RdbInput } from '../../../data/rdb/input.js';
import type { Load } from '../../../data/value-types/index.js';
import { beginSupportedLoad } from './unsupported-types.js';

/** The bytes per slice while the checksum is calculated. */
const SUMMED_BYTES = 1024 * 1024;
/** The bytes per slice while elements are built, which takes about fifty times as long per byte. */
const BUILT_BYTES = 32 * 1024;
const INCOMPLETE = Symbol('incomplete');

export class LargeDumpReader {
  private readonly crc = new Crc64();
  private readonly input = new RdbInput();
  private summedBytes = 0;
  private load: Load | null = null;
  private decoded: DecodedDump<DetachedValue> | null = null;

  /** @param payload longer than a footer; it must not change */
  constructor(
    private readonly payload: Buffer,
    private readonly limits: EncodingLimits,
    private readonly verifiesChecksum: boolean,
    mayExpand: RdbInput['mayExpand'] = null,
  ) {
    this.input.mayExpand = mayExpand;
  }

  /** Null until the whole payload has been read. */
  get outcome(): DecodedDump<DetachedValue> | null {
    return this.decoded;
  }

  /** Returns true when there is an outcome. */
  readSlice(): boolean {
    if (this.decoded !== null) return true;
    if (this.summedBytes < this.payload.length) this.sumSlice();
    else this.buildSlice();
    return this.decoded !== null;
  }

  private sumSlice(): void {
    const { payload, summedBytes } = this;
    const end = Math.min(payload.length, summedBytes + SUMMED_BYTES);
    const checksumAt = payload.length - 8;
    if (this.verifiesChecksum) this.crc.update(payload, summedBytes, Math.min(end, checksumAt));
    this.summedBytes = end;
    if (end < payload.length) return;
    const isChecksumRight =
      !this.verifiesChecksum ||
      this.crc.equals(payload, checksumAt) ||
      hasNoChecksum(payload, payload.length);
    const footer = payload.length - FOOTER_BYTES;
    this.input.version = payload.readUInt16LE(footer);
    if (!isChecksumRight || !isReadableVersion(this.input.version)) this.decoded = WRONG_FOOTER;
    else this.input.restart(payload, footer);
  }

  private buildSlice(): void {
    const { input } = this;
    const endOffset = input.offset + BUILT_BYTES;
    const built = decoding<DetachedValue | typeof INCOMPLETE>(() => {
      const { value, step } = (this.load ??= beginSupportedLoad(input.valueType(), input, this.limits));
      while (input.offset < endOffset) if (step(input)) return value.isEmptied ? null : value;
      return INCOMPLETE;
    });
    if (!built.ok) this.decoded = built;
    else if (built.content !== INCOMPLETE) this.decoded = { ok: true, content: built.content };
  }
}
