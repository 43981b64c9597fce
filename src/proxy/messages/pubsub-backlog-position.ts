/** A subscriber's position in the message backlog of a durable master (src/instance/sessions/messages/). */
import {
  CHECKPOINT_NOTICE,
  END_NOTICE,
  POSITION_NOTICE,
  RANK_NOTICE,
  UNRETAINED_NOTICE,
} from '../../base/resp/pubsub-control-lines.js';
import { ReplyType } from '../framing/reply-scanner.js';

const TWO = 50;

/** A message precedes those of other shards whose range lies wholly above its own (src/cluster/messaging/pubsub-ordering.ts). */
export interface Rank {
  readonly low: number;
  readonly high: number;
}

export class PubSubBacklogPosition {
  /** Whether the message that is being delivered is in the backlog. */
  isKept = false;
  /** The last link ended because its server was demoted, and has delivered all messages of that server. */
  hasEnded = false;
  /** In a cluster: orders the shard's messages for a slot among those of other shards. */
  rank: Rank = { low: 0, high: Infinity };
  /** In a cluster: the numbers of the last checkpoint, and of the last one that a notice has confirmed. */
  lastCheckpoint = 0;
  confirmedCheckpoint = 0;
  /** How often the node has gained slots; null before the first rank. */
  private gainCount: number | null = null;
  private hasNewRank = false;
  /** The last position that the server has sent; empty while it keeps no backlog. */
  private position = '';
  private passed = 0;
  private isNextKept = true;

  get isKnown(): boolean {
    return this.position !== '';
  }

  /** The command that asks a new link for the messages that the client has missed. */
  get replayCommand(): readonly string[] {
    return ['SESSION', 'REPLAY', this.position, String(this.passed)];
  }

  /** Returns false if the notice is about something else. */
  handleNotice(line: string): boolean {
    if (line.startsWith(POSITION_NOTICE)) {
      this.position = line.slice(POSITION_NOTICE.length);
      this.passed = 0;
    } else if (line.startsWith(RANK_NOTICE)) {
      const [low, high, gainCount] = line.slice(RANK_NOTICE.length).split(':').map(Number);
      this.hasNewRank ||=
        this.gainCount !== null && (gainCount !== this.gainCount || high !== this.rank.high);
      this.rank = { low, high };
      this.gainCount = gainCount;
    } else if (line.startsWith(CHECKPOINT_NOTICE)) {
      this.confirmedCheckpoint = Number(line.slice(CHECKPOINT_NOTICE.length));
    } else if (line === UNRETAINED_NOTICE) this.isNextKept = false;
    else if (line === END_NOTICE) this.hasEnded = true;
    else return false;
    return true;
  }

  /** Whether the current message for a slot may follow messages of another shard that the earlier ones did not follow. */
  takeNewRank(): boolean {
    const { hasNewRank } = this;
    this.hasNewRank = false;
    // The source of an import keeps serving the slot.
    return hasNewRank || this.rank.low % 2 === 1;
  }

  /** Counts an unsolicited push from the server. */
  count(push: Buffer): void {
    // A line of MONITOR, or an invalidation in RESP3.
    const isMessage = (push[0] as ReplyType) !== ReplyType.Simple && push[1] !== TWO;
    this.isKept = isMessage && this.isNextKept;
    if (isMessage) this.isNextKept = true;
    if (this.isKept) this.passed++;
  }

  /** @param resumes the new link continues from this position */
  onNewLink(resumes: boolean): void {
    this.isNextKept = true;
    this.hasEnded = false;
    if (!resumes) this.position = '';
  }
}
