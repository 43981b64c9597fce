/** A client's blocking command. It outlives links, so that another link goes on with the same wait. */
import { encodeCommand } from '../../base/resp/command-writer.js';
import { hasOpenEnd } from '../commands/xread-special-ids.js';
import { withRemainingTimeout } from '../commands/timeouts.js';
import { argumentsOf } from '../framing/command-scanner.js';

export class BlockedCommand {
  /** An XREAD whose `$` or `+` the proxy has to resolve before it is sent. */
  needsStreamEnds = false;
  /** Whether an earlier command in flight may add to one of the XREAD's streams. */
  followsPipelinedAdd = false;
  /** The arguments of an XREAD, with the ids that are known; null for other commands. */
  args: readonly string[] | null = null;
  private wasSent = false;

  constructor(
    readonly number: number,
    readonly startedAtMs: number,
  ) {}

  /** Whether the command would miss entries on another link. */
  get hasLostPosition(): boolean {
    return this.wasSent && this.args !== null && hasOpenEnd(this.args);
  }

  /** The form in which the command is sent now; null if it is sent unchanged. */
  send(command: Buffer, nowMs: number): Buffer | null {
    this.wasSent = true;
    if (this.args === null && nowMs === this.startedAtMs) return null;
    return encodeCommand(withRemainingTimeout(this.args ?? argumentsOf(command), nowMs - this.startedAtMs));
  }
}
