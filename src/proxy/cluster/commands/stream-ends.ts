/**
 * A blocked XREAD is sent again when its slot moves or its master fails. `$` and `+` would then mean a later place, and the client would
 * miss entries. So the proxy first asks for the end of each such stream, and sends its id.
 */
import { encodeCommand } from '../../../resp/command-writer.js';
import { keySlot } from '../../../resp/key-slot.js';
import { Kind } from '../../commands/kinds.js';
import { elementsOf, errorTextOf, isErrorReply } from '../../framing/reply-scanner.js';
import { Company, Part } from '../order/part.js';
import type { Job } from './job.js';
import { firstKeyIndex } from './keys.js';
import { textIn } from './replies.js';

/** The streams of an XREAD that are read from their ends, with the indexes of their ids. */
export function streamEndsIn(args: readonly string[]): { readonly key: string; readonly idIndex: number }[] {
  const first = firstKeyIndex('xread', args, Kind.BlockingRead);
  const count = (args.length - first) / 2;
  if (first < 0 || !Number.isInteger(count)) return [];
  return args
    .slice(first, first + count)
    .map((key, at) => ({ key, idIndex: first + count + at }))
    .filter(({ idIndex }) => args[idIndex] === '$' || args[idIndex] === '+');
}

export function readFromEnds(job: Job): void {
  const ends = streamEndsIn(job.args);
  const questions = ends.map(({ key }) => ({
    to: keySlot(key),
    args: ['XREVRANGE', key, '+', '-', 'COUNT', '1'],
    kind: Kind.Read,
    isMovable: false,
  }));
  job.ask(questions, (answers) => {
    const args = [...job.args];
    for (const [at, { reply }] of answers.entries()) {
      if (errorTextOf(reply).startsWith('MASTERDOWN ')) return job.end(reply);
      // XREAD has its own error for a wrong type, and must work for a user who has no other right.
      if (isErrorReply(reply)) continue;
      const { idIndex } = ends[at];
      const last = elementsOf(reply).at(0);
      if (last === undefined) args[idIndex] = '0-0';
      else if (args[idIndex] === '$') args[idIndex] = textIn(elementsOf(last)[0]);
    }
    const part = new Part(job.number, questions[0].to, Company.None, null);
    part.replacement = encodeCommand(args);
    job.endWith(part);
  });
}
