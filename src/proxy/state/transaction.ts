/** A transaction between MULTI and EXEC. Its commands are kept, so that they can be queued again at another server. */
import { releaseAll, type SharedBuffer } from '../../base/resp/shared-buffer.js';
import { Effect, effectOf, Kind } from '../commands/kinds.js';
import { exceedsLimits, type ProxyResources } from '../resources.js';
import { pooledCopy } from '../framing/buffer-pool.js';

/** The estimated memory overhead of one queued command. */
const OVERHEAD_BYTES = 128;

export interface QueuedCommand {
  /** The command's index in the reply to EXEC. */
  readonly index: number;
  readonly kind: Kind;
  readonly bytes: Buffer;
}

export class Transaction {
  /** All commands; if the transaction is not kept, only those whose replies the proxy must read. */
  commands: QueuedCommand[] = [];
  isKept = true;
  /** A command was refused, so EXEC must fail. */
  hasFailed = false;
  effect = Effect.None;
  private count = 0;
  private keptBytes = 0;
  /** The buffers of large plain commands. No other command has one, because its bytes may be needed after {@link free}. */
  private readonly holds: SharedBuffer[] = [];

  /** @param firstNumber the command number of the transaction's MULTI */
  constructor(
    private readonly context: ProxyResources,
    readonly firstNumber: number,
  ) {}

  /** @param bytes empty if the command is forgotten */
  add(kind: Kind, bytes: Buffer): void {
    const index = this.count++;
    this.effect = Math.max(this.effect, effectOf(kind));
    if (this.isKept && (bytes.length === 0 || exceedsLimits(this.context, this.keptBytes + bytes.length))) {
      this.isKept = false;
      this.commands = this.commands.filter(({ kind }) => kind > Kind.Other);
      this.free();
    }
    if (this.isKept) this.account(bytes.length + OVERHEAD_BYTES);
    if (this.isKept || changesState(kind))
      this.commands.push({ index, kind, bytes: this.copyOf(kind, bytes) });
  }

  free(): void {
    this.account(-this.keptBytes);
    releaseAll(this.holds);
  }

  private copyOf(kind: Kind, bytes: Buffer): Buffer {
    return kind > Kind.Other ? Buffer.from(bytes) : pooledCopy(this.context.memory.pool, [bytes], this.holds);
  }

  private account(bytes: number): void {
    this.keptBytes += bytes;
    this.context.memory.usedBytes += bytes;
  }
}

function changesState(kind: Kind): boolean {
  return kind > Kind.Other && kind !== Kind.Eval && kind !== Kind.ReadOnlyEval;
}
