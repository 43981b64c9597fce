/** CLIENT REPLY. The proxy applies the mode itself, because it needs a reply from the server for each command. */
import { isWord } from '../../base/resp/ascii.js';

const REPLY_MODES = ['on', 'off', 'skip'] as const;

export type ReplyMode = (typeof REPLY_MODES)[number];

export function replyModeIn(args: readonly string[]): ReplyMode | undefined {
  return args.length === 3 ? REPLY_MODES.find((mode) => isWord(args[2], mode)) : undefined;
}
