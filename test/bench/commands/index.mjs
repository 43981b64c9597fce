/**
 * The cases of the benchmark, by the groups of the command table. A case is a command, or an object:
 *
 *   run             the command, or a list of commands that count as one request
 *   name            if it is not the name of the first command
 *   before          unmeasured commands that give each request its data
 *   after           unmeasured commands that undo each request
 *   once            the words of a command that is sent before the first round
 *   subscription    the words of a command that one more client sends
 *   evictionPolicy  the `maxmemory-policy` that the command needs
 *   mayBeEmpty      null, zero and an empty array are correct replies
 *   spoilsData      the data must be loaded again for the next case
 *   onlyIn          'redis' or 'valkey': the case runs only beside this server, because the other lacks the command
 *   isSmallOnly     the case has no large form
 *
 * harness/template.mjs explains the placeholders. A case whose placeholders have a large form runs in both sizes.
 */
import { bitmapCases } from './bitmaps.mjs';
import { genericCases } from './generic.mjs';
import { geoCases } from './geo.mjs';
import { SIZES } from './harness/datasets.mjs';
import { hasLargeForm, wordsOf } from './harness/template.mjs';
import { hashCases } from './hashes.mjs';
import { hyperLogLogCases } from './hyperloglog.mjs';
import { listCases } from './lists.mjs';
import { pubsubCases } from './pubsub.mjs';
import { scriptCases } from './scripts.mjs';
import { setCases } from './sets.mjs';
import { sortedSetCases } from './sorted-sets.mjs';
import { streamCases } from './streams.mjs';
import { stringCases } from './strings.mjs';
import { transactionCases } from './transactions.mjs';

const GROUPS = {
  string: stringCases,
  bitmap: bitmapCases,
  hyperloglog: hyperLogLogCases,
  hash: hashCases,
  list: listCases,
  set: setCases,
  'sorted-set': sortedSetCases,
  geo: geoCases,
  stream: streamCases,
  generic: genericCases,
  transactions: transactionCases,
  scripting: scriptCases,
  pubsub: pubsubCases,
};

/** Operators send these to a whole database or to test the server. Applications do not send them for each request. */
const NOT_MEASURED = ['flushall', 'flushdb', 'swapdb', 'pfdebug', 'pfselftest'];

function casesOf(group, entry) {
  const description = typeof entry === 'string' ? { run: entry } : entry;
  const [before, run, after] = ['before', 'run', 'after'].map((part) => [description[part] ?? []].flat());
  const command = wordsOf(run[0])[0].toLowerCase();
  const hasLarge = !description.isSmallOnly && hasLargeForm([...before, ...run]);
  const sizes = hasLarge ? [SIZES.small, SIZES.large] : [SIZES.small];
  return sizes.map((size) => ({ name: command, ...description, command, group, size, before, run, after }));
}

export const commandCases = Object.entries(GROUPS).flatMap(([group, entries]) =>
  entries.flatMap((entry) => casesOf(group, entry)),
);

/** Returns the commands and subcommands of a command table that no case runs. */
export function commandsWithoutCase(table) {
  const measured = new Set(NOT_MEASURED);
  for (const command of commandCases.flatMap(({ run }) => run)) {
    const [first, second] = wordsOf(command.toLowerCase());
    measured.add(first).add(`${first} ${second}`);
  }
  return table
    .flatMap(({ name, subcommands }) => subcommands?.map((each) => `${name} ${each.name}`) ?? [name])
    .filter((name) => !measured.has(name) && !name.endsWith(' help'));
}
