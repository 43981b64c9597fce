/** The OBJECT command: the encoding of a value and the last access to its key. */
import type { Entry } from '../../../data/keyspace/entry.js';
import type { Client } from '../../server/clients/client.js';
import { keyAt, type CommandHandler, type CommandSpec } from '../../server/dispatch/command.js';
import { typeOf } from '../../../data/value-types/index.js';
import { safeIntegerOf } from '../../../data/value-types/string/string.js';
import { commandsWith } from '../declaration.js';
import { writeHelp } from '../help.js';

/** Redis shares the objects of small integers and reports this reference count for them. */
const SHARED_REFERENCES = 0x7fffffff;
const SHARED_INTEGERS = 10000;
const ACCESS_MARK_MASK = 0xffffff;

const SWITCHING_NOTE =
  'Please note that when switching between policies at runtime LRU and LFU data will take some time to adjust.';

const GENERIC = { group: 'generic', complexity: 'O(1)' };
const reports = commandsWith({
  ...GENERIC,
  flags: ['readonly'],
  keys: [keyAt(2, 'RO')],
  tips: ['nondeterministic_output'],
});

export const objectCommand: CommandSpec = {
  name: 'object',
  summary: 'Tells how a value is kept.',
  since: '2.2.3',
  group: 'generic',
  complexity: 'Depends on the subcommand',
  arity: -2,
  flags: [],
  subcommands: [
    reports('encoding key@0', 3, '2.2.3', 'Tells the encoding of a value.', ofKey(encoding)),
    reports('freq key@0', 3, '4.0.0', 'Tells how often a key is used.', ofKey(frequency)),
    reports('idletime key@0', 3, '2.2.3', 'Tells for how long a key has not been used.', ofKey(idleTime)),
    reports('refcount key@0', 3, '2.2.3', 'Tells the count of references to a value.', ofKey(references)),
    commandsWith({ ...GENERIC, flags: ['loading', 'stale'] })(
      'help',
      2,
      '6.2.0',
      'Describes the subcommands.',
      help,
    ),
  ],
};

function ofKey(describe: (client: Client, entry: Entry) => void): CommandHandler {
  return (client, request) => {
    const entry = client.database.at(request, 2).forPeek();
    if (entry.exists) describe(client, entry);
    else client.reply.nullBulk();
  };
}

function encoding({ reply }: Client, entry: Entry): void {
  reply.bulk(typeOf(entry).encoding(entry));
}

/** Redis shares no integers when its eviction policy needs an access time or counter for each key. */
function references({ reply, server }: Client, entry: Entry): void {
  const { maxmemory, 'maxmemory-policy': policy } = server.config.values;
  const needsMarks = maxmemory > 0 && (policy.endsWith('-lru') || policy.endsWith('-lfu'));
  const integer = typeOf(entry).encoding(entry) === 'int' ? safeIntegerOf(entry) : NaN;
  reply.integer(integer >= 0 && integer < SHARED_INTEGERS && !needsMarks ? SHARED_REFERENCES : 1);
}

function idleTime({ reply }: Client, { keyspace, access }: Entry): void {
  if (keyspace.frequency === null) reply.integer((keyspace.accessMark - access) & ACCESS_MARK_MASK);
  else reply.error(`ERR An LFU maxmemory policy is selected, idle time not tracked. ${SWITCHING_NOTE}`);
}

function frequency({ reply }: Client, { keyspace, access }: Entry): void {
  if (keyspace.frequency !== null) reply.integer(keyspace.frequency.countOf(access));
  else
    reply.error(
      `ERR An LFU maxmemory policy is not selected, access frequency not tracked. ${SWITCHING_NOTE}`,
    );
}

function help(client: Client): void {
  writeHelp(client, 'object', [
    ['ENCODING <key>', 'Show how the value is encoded.'],
    ['FREQ <key>', 'Show the logarithmic count of accesses, under an LFU policy.'],
    ['IDLETIME <key>', 'Show how many seconds ago the key was last used.'],
    ['REFCOUNT <key>', 'Show the number of references to the value.'],
  ]);
}
