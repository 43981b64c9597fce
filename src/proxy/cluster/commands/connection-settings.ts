/**
 * The commands that change the login or a setting of the connection. One shard validates the command. If it succeeds there, the other open
 * lanes get the command too, and later lanes get its result.
 */
import { isWord } from '../../../base/resp/ascii.js';
import { Kind } from '../../commands/kinds.js';
import { isErrorReply } from '../../framing/reply-scanner.js';
import { errorReply } from '../../proxy-replies.js';
import { ANY_SHARD } from '../order/command-part.js';
import type { MultiStepCommand } from './multi-step-command.js';

const NO_REDIRECT = errorReply(
  'ERR The proxy of a cluster does not redirect invalidations. Use RESP3 without REDIRECT.',
);

/** @param then called instead of ending the job if the command has succeeded */
export function changeIdentity(job: MultiStepCommand, then: (reply: Buffer) => void, args = job.args): void {
  const { routing, kind } = job;
  const { lanes } = routing;
  job.requestOne(
    ANY_SHARD,
    true,
    ({ reply, lane }) => {
      if (lane === null || isErrorReply(reply)) {
        job.end(reply);
        // Close the client if the login reached no shard, because its later commands would run as another user.
        if (lane === null && kind === Kind.Login) routing.close();
        return;
      }
      lanes.adopt(lane);
      const others = lanes.all.filter((other) => other !== lane);
      job.requestEach(
        others.map(({ shard }) => shard),
        (responses) => {
          const agreed = responses.flatMap((response) =>
            isErrorReply(response.reply) ? [] : [response.lane],
          );
          for (const other of others) if (!agreed.includes(other)) lanes.close(other);
          then(kind === Kind.Login ? asStandalone(reply, routing.id) : reply);
        },
        args,
      );
    },
    args,
  );
}

function asStandalone(hello: Buffer, id: number): Buffer {
  const text = hello
    .latin1Slice()
    .replace('\r\nmode\r\n$7\r\ncluster\r\n', '\r\nmode\r\n$10\r\nstandalone\r\n')
    .replace(/\r\nid\r\n:\d+\r\n/, `\r\nid\r\n:${id}\r\n`);
  return Buffer.from(text, 'latin1');
}

/** Whether CLIENT TRACKING has an option, not counting the values that follow some options. */
export function hasOption(args: readonly string[], arg: string): boolean {
  return args.some((each, at) => isOptionAt(args, at) && isWord(each, arg));
}

function isOptionAt(args: readonly string[], index: number): boolean {
  let at = 3;
  while (at < index) at += isWord(args[at], 'prefix') ? 2 : 1;
  return at === index;
}

/**
 * Applies CLIENT TRACKING without OPTIN or OPTOUT, because CLIENT CACHING and ASKING cannot both precede the next command. The shards then
 * track all reads, which only causes more invalidations.
 * @param then called instead of ending the job if the command has succeeded
 */
export function changeTracking(job: MultiStepCommand, then: (reply: Buffer) => void): void {
  const { args, routing } = job;
  const { lanes } = routing;
  if (hasOption(args, 'redirect')) return job.end(NO_REDIRECT);
  const isChoice = (arg: string, at: number): boolean =>
    isOptionAt(args, at) && (isWord(arg, 'optin') || isWord(arg, 'optout'));
  // With BCAST the options stay, so that the server returns its error for them.
  const sent = hasOption(args, 'bcast') ? args : args.filter((arg, at) => !isChoice(arg, at));
  const accept = (reply: Buffer): void => {
    const earlier = lanes.tracking.filter((each) => each.join(' ') !== sent.join(' '));
    lanes.tracking = isWord(args[2], 'off') ? [] : [...earlier, sent];
    lanes.choosesCaching = lanes.tracking.length > 0 && sent.length < args.length;
    then(reply);
  };
  changeIdentity(job, accept, sent);
}
