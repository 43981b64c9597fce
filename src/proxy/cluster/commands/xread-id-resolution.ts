/** Resolves `$` and `+` in a blocking XREAD (commands/xread-id-resolution.ts) before it is routed, so that the ids follow it to another shard. */
import { encodeCommand } from '../../../base/resp/command-writer.js';
import { keySlot } from '../../../base/resp/key-slot.js';
import { Kind } from '../../commands/kinds.js';
import {
  followsPipelinedAdd,
  resolveStreamEnds,
  streamEndsIn,
  type StreamEndRequester,
} from '../../commands/xread-special-ids.js';
import { errorTextOf } from '../../framing/reply-scanner.js';
import type { CommandQueue } from '../../state/command-queue.js';
import { ConcurrencyClass, Part } from '../order/command-part.js';
import type { MultiStepCommand } from './multi-step-command.js';

/** The id lookups are sent with the earlier commands of a pipeline, because one of those may make another client add the awaited entry. */
export function readFromEnds(job: MultiStepCommand, queue: CommandQueue): void {
  const { args, number, routing } = job;
  const { clock } = routing.context.platform;
  const slot = keySlot(streamEndsIn(args)[0].key);
  const startedAtMs = clock.monotonicMs();
  const isDue = !followsPipelinedAdd(queue, number, args);
  const requester: StreamEndRequester = {
    isVedette: routing.map.owners.of(slot)?.server.isVedette === true,
    waitedMs: () => (isDue ? clock.monotonicMs() - startedAtMs : 0),
    request: (requests, then) =>
      job.request(
        requests.map(({ key, args }) => ({ to: keySlot(key), args, kind: Kind.Read, isMovable: false })),
        (responses) => {
          const replies = responses.map(({ reply }) => reply);
          const failure = replies.find((reply) => errorTextOf(reply).startsWith('MASTERDOWN '));
          if (failure === undefined) then(replies);
          else job.end(failure);
        },
        ConcurrencyClass.Slots,
      ),
  };
  resolveStreamEnds(args, requester, (resolved) => {
    const part = new Part(number, slot, ConcurrencyClass.None, null);
    part.replacement = encodeCommand(resolved);
    part.blockedAtMs = startedAtMs;
    job.endWith(part);
  });
}
