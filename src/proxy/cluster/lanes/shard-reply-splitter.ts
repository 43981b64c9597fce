/** Sorts the output of a lane into replies, one for each command, and messages. */
import type { ReplyOutput } from '../../framing/output.js';
import { OK } from '../../proxy-replies.js';
import { ClientReplies } from '../../state/client-replies.js';
import type { CommandQueue } from '../../state/command-queue.js';
import type { ConnectionState } from '../../state/connection-state.js';
import type { StateRecorder } from '../../state/state-recorder.js';
import type { Confirmation } from '../../state/subscriptions.js';

/** The receiver of a lane's output. `add` gets one complete reply to the oldest command. */
export interface LaneOutput extends ReplyOutput {
  onMessage(bytes: Buffer): void;
}

export class ShardReplySplitter extends ClientReplies {
  private passes: 'reply' | 'confirmation' | 'message' = 'message';

  constructor(
    commands: CommandQueue,
    state: ConnectionState,
    recorder: StateRecorder,
    private readonly lane: LaneOutput,
  ) {
    super(commands, state, recorder, lane, () => undefined);
  }

  override respond(reply: Buffer, cursorTag: number): void {
    this.passes = 'reply';
    super.respond(reply, cursorTag);
    this.passes = 'message';
  }

  override confirm(confirmation: Confirmation, reply: Buffer): void {
    this.passes = 'confirmation';
    super.confirm(confirmation, reply);
    this.passes = 'message';
  }

  override pass(bytes: Buffer): void {
    if (this.passes === 'reply') this.lane.add(bytes, 0, bytes.length);
    else if (this.passes === 'message') this.lane.onMessage(bytes);
  }

  override push(bytes: Buffer): void {
    this.lane.onMessage(bytes);
    this.lane.flush();
  }

  /** A subscription command is answered with OK, because the counts in one shard's confirmations are not the client's totals. */
  protected override finishCommand(): void {
    if (this.passes === 'confirmation') this.lane.add(OK, 0, OK.length);
    super.finishCommand();
  }
}
