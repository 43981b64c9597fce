/** A part is the unit of work that goes to one shard: a client's command, a piece of a split one, or a transaction. */
import { encodeCommand } from '../../../base/resp/command-writer.js';
import type { SharedBuffer } from '../../../base/resp/shared-buffer.js';
import type { Kind } from '../../commands/kinds.js';
import type { ShardConnection } from '../lanes/shard-connection.js';
import type { Shard } from '../map/shard.js';

/** Any available shard; one that the client uses already is preferred. */
export const ANY_SHARD = -1;
/** The shard for publishing and subscribing. */
export const MESSAGE_SHARD = -2;

/** Only parts of the same concurrency class may be in flight together. */
export const enum ConcurrencyClass {
  /** Parts whose order matters only within a slot. */
  Slots,
  Messages,
  /** The parts of one command for several shards. */
  Job,
  None,
}

export interface PartCommand {
  readonly bytes: Buffer;
  readonly kind: Kind;
}

/** Commands that the proxy sends instead of the client's bytes. */
export interface Subrequest {
  readonly commands: readonly PartCommand[];
  /** If set, large replies are kept in pooled buffers. Their holds are added here, and the subrequest releases them. */
  readonly holds?: SharedBuffer[];
  /** Gets a reply for each command, or none if the part was movable and its fixed shard has failed. */
  readonly onReplies: (replies: readonly Buffer[], lane: ShardConnection | null) => void;
}

export class Part {
  /** The part's position among the client's parts. */
  sequence = 0;
  /** A fixed shard that overrides {@link slot}. Such a part is never redirected. */
  shard: Shard | null = null;
  /** Whether the part may safely run twice, and so need not wait for a shard that has failed. */
  isMovable = false;
  /** After ASK: the shard that gets the next attempt. */
  importer: Shard | null = null;
  /** The last attempt had ASKING. */
  usedAsking = false;
  callsScript = false;
  /** For a blocking command: when it was first sent. */
  blockedAtMs: number | null = null;
  /** For a blocking command: the form in which it is sent, if that is not the client's. */
  replacement: Buffer | null = null;

  /**
   * @param number the client's command that waits for this part
   * @param slot a slot, {@link ANY_SHARD} or {@link MESSAGE_SHARD}
   * @param subrequest null: the client's command is sent unchanged, and the client gets its reply
   */
  constructor(
    readonly number: number,
    public slot: number,
    readonly concurrencyClass: ConcurrencyClass,
    readonly subrequest: Subrequest | null,
  ) {}
}

export function commandOf(args: readonly string[], kind: Kind): PartCommand {
  return { bytes: encodeCommand(args), kind };
}
