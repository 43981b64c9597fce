/** How far a subscriber has got in the messages that a durable master keeps (src/sessions/messages/). */
import { END_NOTICE, PLACE_NOTICE, UNKEPT_NOTICE } from '../../resp/message-notices.js';
import { ReplyType } from '../framing/reply-scanner.js';

const TWO = 50;

export class MessagePlace {
  /** Whether the message that is being passed on is a kept one. */
  isKept = false;
  /** The last link has ended because its server was no master any more, and has brought all messages of that server. */
  hasEnded = false;
  /** Empty while the server keeps no messages. */
  private place = '';
  private passed = 0;
  private isNextKept = true;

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
    } else if (line === UNKEPT_NOTICE) this.isNextKept = false;
    else if (line === END_NOTICE) this.hasEnded = true;
    else return false;
    return true;
  }

  /** Counts something that the server has sent unasked. */
  count(push: Buffer): void {
    // A line of MONITOR, or an invalidation in RESP3.
    const isMessage = (push[0] as ReplyType) !== ReplyType.Simple && push[1] !== TWO;
    this.isKept = isMessage && this.isNextKept;
    if (isMessage) this.isNextKept = true;
    if (this.isKept) this.passed++;
  }

  /** @param resumes the new link continues from this place */
  onNewLink(resumes: boolean): void {
    this.isNextKept = true;
    this.hasEnded = false;
    if (!resumes) this.place = '';
  }
}
