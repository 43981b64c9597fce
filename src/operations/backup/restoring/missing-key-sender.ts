/**
 * Sends the entries of a dataset without overwriting a key, while clients write. Each key appears atomically: a value that needs several
 * commands is built under a staging key of its slot, and then renamed.
 */
import type { ByteRange } from '../../../base/resp/byte-range.js';
import type { BytesSet } from '../../../base/resp/bytes-map.js';
import { keySlot } from '../../../base/resp/key-slot.js';
import type { WireReply } from '../../../base/resp/reply-reader.js';
import type { SlotSet } from '../../../cluster/view/slots.js';
import type { ValueConversion } from '../../../engine/persistence/rdb/value-conversion.js';
import type { RawEntry } from '../../../engine/persistence/rdb/entry-scanner.js';
import { MARKER_KEY } from '../format/incomplete-restore-marker.js';
import {
  isLongString,
  isSentPlain,
  KeySender,
  payloadOf,
  type CommandOutput,
  type Pipeline,
} from './key-sender.js';
import { withinLimit } from './oversized-arguments.js';
import type { TargetMasters } from './target-masters.js';
import { scanKeys } from './target-checks.js';
import { textOf, type TargetLink } from './target-link.js';

export const STAGING_PREFIX = `${MARKER_KEY}:staging:`;

/** An interrupted restore may have left a part of a value. */
export function deleteStagingKeys(link: TargetLink, slots?: SlotSet): Promise<void> {
  return scanKeys(
    link,
    `${STAGING_PREFIX}*`,
    (keys) => keys.forEach((key) => link.send(['UNLINK', key])),
    slots,
  );
}

export class MissingKeySender extends KeySender {
  /** The keys that the masters had already. */
  keptKeys = 0;
  /** The numbers of the unanswered RENAMENX commands on each link. */
  private readonly renames = new Map<CommandOutput, Set<number>>();
  private readonly stagingKeys = new Map<number, string>();
  private stagingCount = 0;

  /** @param skipped keys of database 0 that are known to exist, and whose staging copies would take much memory */
  constructor(
    masters: TargetMasters,
    conversion: ValueConversion,
    private readonly skipped: BytesSet,
    onProgress: () => void,
    maxArgumentBytes: number,
  ) {
    super(masters, conversion, onProgress, maxArgumentBytes);
    for (const { link } of masters.all) {
      const renames = new Set<number>();
      this.renames.set(link, renames);
      link.acceptsReply = (reply, number) => this.accepts(reply, renames.delete(number));
    }
  }

  protected override send(pipeline: Pipeline, slot: number, entry: RawEntry): void {
    const { key, expiresAtMs } = entry;
    if (this.skipped.size > 0 && entry.database === 0 && this.skipped.has(entry.keyText)) {
      this.keptKeys++;
    } else if (isLongString(entry, this.maxArgumentBytes)) {
      this.sendLongString(pipeline, entry, 'NX');
    } else if (isSentPlain(entry)) {
      const { bytes, start, end } = this.stringOf(entry);
      const output = pipeline.begin(expiresAtMs === -1 ? 4 : 6, 'SET', key);
      output.bytes(bytes, start, end).text('NX');
      if (expiresAtMs !== -1) output.text('PXAT').integer(expiresAtMs);
    } else if (this.conversion.isAcceptedAsIs(entry)) {
      restoreIfMissing(pipeline, entry, payloadOf(entry, this.value));
    } else {
      this.sendStaged(pipeline, entry, this.stagingKeyOf(slot));
    }
  }

  private sendStaged(pipeline: Pipeline, entry: RawEntry, staging: string): void {
    const { link } = pipeline;
    const onCommands = (commands: Iterable<readonly string[]>): void => {
      link.send(['UNLINK', staging]);
      for (const args of commands) link.send(withinLimit(args, staging, this.maxArgumentBytes));
      if (entry.expiresAtMs !== -1) link.send(['PEXPIREAT', staging, String(entry.expiresAtMs)]);
      this.renames.get(link)?.add(link.commandCount);
      link.send(['RENAMENX', staging, entry.keyText]);
      link.send(['UNLINK', staging]);
    };
    const onPayload = (payload: Buffer): void =>
      restoreIfMissing(pipeline, entry, this.value.set(payload, 0, payload.length));
    this.conversion.convert(entry, { onPayload, onCommands }, staging);
  }

  private accepts(reply: WireReply, isRename: boolean): boolean {
    const text = textOf(reply);
    const isKept = isRename
      ? text === '0'
      : reply.type === 'null' || (reply.type === 'error' && text.startsWith('BUSYKEY'));
    if (isKept) this.keptKeys++;
    // A value may expire while it is built.
    return isKept || (isRename && text === 'ERR no such key');
  }

  private stagingKeyOf(slot: number): string {
    for (;;) {
      const known = this.stagingKeys.get(slot);
      if (known !== undefined) return known;
      const key = `${STAGING_PREFIX}${this.stagingCount++}`;
      this.stagingKeys.set(keySlot(key), key);
    }
  }
}

function restoreIfMissing(
  pipeline: Pipeline,
  { key, expiresAtMs }: RawEntry,
  { bytes, start, end }: ByteRange,
): void {
  pipeline.begin(5, 'RESTORE', key).integer(Math.max(0, expiresAtMs)).bytes(bytes, start, end).text('ABSTTL');
}
