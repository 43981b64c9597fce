/** Sends a command with an argument above `proto-max-bulk-len` as a script, which gets the argument in pieces and joins them. Pure. */
import type { Args } from '../taking/source-connections.js';

/** The script gets each argument of the command as its number of pieces, followed by the pieces. */
const JOINING_SCRIPT =
  'local words, at = {}, 1 ' +
  'while at <= #ARGV do ' +
  "local last = at + tonumber(ARGV[at]) words[#words + 1] = table.concat(ARGV, '', at + 1, last) at = last + 1 " +
  'end return redis.call(unpack(words))';

/** @param key the key that the command writes */
export function withinLimit(args: Args, key: string, maxArgumentBytes: number): Args {
  if (args.every(({ length }) => length <= maxArgumentBytes)) return args;
  const pieces = args.flatMap((arg) => {
    const count = Math.ceil(arg.length / maxArgumentBytes);
    const own = Array.from({ length: count }, (_, at) =>
      arg.slice(at * maxArgumentBytes, (at + 1) * maxArgumentBytes),
    );
    return [String(count), ...own];
  });
  return ['EVAL', JOINING_SCRIPT, '1', key, ...pieces];
}
