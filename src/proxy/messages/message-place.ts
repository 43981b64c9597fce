/** How far a subscriber has got in the messages that a durable master keeps (src/sessions/messages/). */
import {
  DOUBTFUL_NOTICE,
  END_NOTICE,
  PLACE_NOTICE,
  RANK_NOTICE,
  UNKEPT_NOTICE,
} from '../../resp/message-notices.js';
import { ReplyType } from '../framing/reply-scanner.js';

const TWO = 50;

export class MessagePlace {
  /** Whether the message that is being passed on is a kept one. */
  isKept = false;
  /** Whether it tells of an expiry that the other end of a move may publish too. */
  isDoubtful = false;
  /** The last link has ended because its server was no master any more, and has brought all messages of that server. */
  hasEnded = false;
  /** In a cluster: orders the shard's messages for a slot among those of other shards. */
  rank = 0;
  private rankNotice = '';
  private hasNewRank = false;
  /** Empty while the server keeps no messages. */
  private place = '';
  private passed = 0;
  /** The notice about the next message. */
  private nextNotice = '';

  get isKnown(): boolean {
    return this.place !== '';
  }

  /** Asks a new link for the messages that the client lacks. */
  get replayCommand(): readonly string[] {
    return ['SESSION', 'REPLAY', this.place, String(this.passed)];
  }

  /** Returns false if the notice is about something else. */
  takeNotice(line: string): boolean {
    if (line.startsWith(PLACE_NOTICE)) {
      this.place = line.slice(PLACE_NOTICE.length);
      this.passed = 0;
    } else if (line.startsWith(RANK_NOTICE)) {
      this.hasNewRank ||= this.rankNotice !== '' && this.rankNotice !== line;
      this.rankNotice = line;
      this.rank = Number.parseInt(line.slice(RANK_NOTICE.length), 10);
    } else if (line === UNKEPT_NOTICE || line === DOUBTFUL_NOTICE) this.nextNotice = line;
    else if (line === END_NOTICE) this.hasEnded = true;
    else return false;
    return true;
  }

  /** Whether the present message for a slot may follow messages of another shard that the earlier ones did not follow. */
  takeNewRank(): boolean {
    const { hasNewRank } = this;
    this.hasNewRank = false;
    // The source of an import goes on serving the slot.
    return hasNewRank || this.rank % 2 === 1;
  }

  /** Counts something that the server has sent unasked. */
  count(push: Buffer): void {
    // A line of MONITOR, or an invalidation in RESP3.
    const isMessage = (push[0] as ReplyType) !== ReplyType.Simple && push[1] !== TWO;
    this.isKept = isMessage && this.nextNotice !== UNKEPT_NOTICE;
    this.isDoubtful = isMessage && this.nextNotice === DOUBTFUL_NOTICE;
    if (isMessage) this.nextNotice = '';
    if (this.isKept) this.passed++;
  }

  /** @param resumes the new link continues from this place */
  onNewLink(resumes: boolean): void {
    this.nextNotice = '';
    this.hasEnded = false;
    if (!resumes) this.place = '';
  }
}
