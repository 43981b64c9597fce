/** Verifies a master's stored replies against the commands that the proxy has sent, before any of them is used. */
import { describeTag, NO_TAG } from '../../base/resp/reply-tags.js';
import type { SessionReport } from '../in-flight/resolve-after-disconnect.js';
import type { CommandSequence } from '../links/command-sequence.js';
import type { Outcome } from './session-responses.js';

export interface Mismatch {
  readonly mismatch: string;
}

/** Returns the outcome of the client's commands, without the proxy's own. */
export function matchOutcome(
  sequence: CommandSequence,
  { last, replies, tags }: Outcome,
): Pick<SessionReport, 'executedEnd' | 'replies'> | Mismatch {
  if (last > sequence.last) return { mismatch: `the master has run ${last} commands of ${sequence.last}` };
  const pending = sequence.awaitingReply();
  // A new master may be behind the commands that have their replies, because reads are not replicated.
  const executedCount = Math.max(0, last - sequence.lastReplied);
  if (replies.length > executedCount)
    return { mismatch: `the master has ${replies.length} replies for ${executedCount} commands` };
  const wrong = tags.findIndex((tag, index) => tag !== NO_TAG && tag !== pending[index].tag);
  if (wrong >= 0) {
    const [actual, expected] = [tags[wrong], pending[wrong].tag].map(describeTag);
    return { mismatch: `a stored reply is for ${actual} instead of ${expected}` };
  }
  return {
    executedEnd:
      sequence.sentEnd - pending.slice(executedCount).filter(({ isInternal }) => !isInternal).length,
    replies: replies.filter((_, index) => !pending[index].isInternal),
  };
}
