/** Finds out whether the user of a restore may send its commands, and write its keys. Nothing here changes data. */
import { quoteBytes } from '../../../base/resp/ascii.js';
import { keySlot } from '../../../base/resp/key-slot.js';
import type { Args } from '../taking/source-connections.js';
import { MARKER_KEY } from '../format/incomplete-restore-marker.js';
import type { Dataset } from './dataset.js';
import { walk, type Selection } from '../format/snapshot-walk.js';
import type { Master, TargetMasters } from './target-masters.js';
import { textOf, type TargetLink } from './target-link.js';

/** A placeholder for the key in a command that is only probed. */
export const SOME_KEY = '<key>';
/** A command may be denied, or renamed. */
const DENIAL = /^(NOPERM|ERR unknown (sub)?command)/;

/** A key of the slot that no application has. */
export function unusedKey(slot: number, prefix = `${MARKER_KEY}:`): string {
  for (let i = 0; ; i++) if (keySlot(`${prefix}${i}`) === slot) return `${prefix}${i}`;
}

/** Checks the permission for commands by queuing them in a transaction. */
export async function checkCommands({ link, slot }: Master, commands: readonly Args[]): Promise<void> {
  const key = unusedKey(Math.max(0, slot));
  const usable = commands.filter((args) => slot !== -1 || !args.includes(SOME_KEY));
  const tried = usable.map((args) => args.map((arg) => (arg === SOME_KEY ? key : arg)));
  const isQueuing =
    !DENIAL.test(textOf(await link.request(['DISCARD']))) && textOf(await link.request(['MULTI'])) === 'OK';
  if (isQueuing) return await expectNoDenial(link, [...tried, ['DISCARD']], ([name]) => name);
  // Outside a transaction a server checks permissions before arguments. These forms are invalid, or find no key.
  const harmless = [
    ['FLUSHALL', '?'],
    ['SET', key, '', '?'],
    ['MSET', key, '', key],
    ['DEL', key],
    ['UNLINK', key],
  ];
  const needed = harmless.filter(([name]) => tried.some((args) => args[0] === name));
  await expectNoDenial(link, needed, ([name]) => name);
}

/** Whether the user is restricted to key patterns. Only a pattern for all keys matches the probed key. */
export async function hasKeyPatterns({ link, slot }: Master): Promise<boolean> {
  if (slot === -1) return false;
  const key = unusedKey(slot, '\x01');
  return (await link.requestAll([trialOf(key), ['UNLINK', key]])).some((reply) =>
    textOf(reply).startsWith('NOPERM'),
  );
}

export function checkKeys(link: TargetLink, keys: readonly string[]): Promise<void> {
  return expectNoDenial(link, keys.map(trialOf), ([, key]) => `the key ${quoteBytes(key)}`);
}

export async function checkDatasetKeys(
  masters: TargetMasters,
  dataset: Dataset,
  selection: Selection,
): Promise<void> {
  const waiting = new Map(masters.all.map(({ link }): [TargetLink, string[]] => [link, []]));
  await walk(dataset, selection, {
    onEntry: ({ keyText }) => waiting.get(masters.linkOf(keyText))?.push(keyText),
    afterChunk: () => masters.each(({ link }) => checkKeys(link, waiting.get(link)?.splice(0) ?? [])),
  });
}

/** A write with an invalid payload. */
function trialOf(key: string): Args {
  return ['RESTORE', key, '0', ''];
}

async function expectNoDenial(
  link: TargetLink,
  commands: readonly Args[],
  subjectOf: (args: Args) => string,
): Promise<void> {
  const replies = await link.requestAll(commands);
  const at = replies.findIndex((reply) => reply.type === 'error' && DENIAL.test(reply.text));
  if (at !== -1) throw link.refusal(textOf(replies[at]), subjectOf(commands[at]));
}
