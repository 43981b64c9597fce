/** The MEMORY command: reports the memory use that the server has computed. */
import { isWord } from '../../base/resp/ascii.js';
import { writeMap, type ReplyMap } from '../../base/resp/reply-sink.js';
import type { Request } from '../../base/resp/request.js';
import type { Client } from '../server/clients/client.js';
import { keyAt, type CommandSpec } from '../server/dispatch/command.js';
import { integerArgument } from './arguments.js';
import { SYNTAX_ERROR } from './error-texts.js';
import { writeHelp } from './help.js';
import { subcommandsWith } from './subcommands.js';

/** MEMORY DOCTOR checks nothing below this memory use. */
const LITTLE_MEMORY_BYTES = 32 * 1024 * 1024;
const PEAK_RATIO = 1.5;
const RESIDENT_RATIO = 2;

/** The option SAMPLES is accepted but has no effect, because every value tracks its own size. */
function usage(client: Client, request: Request): void {
  const args = request.texts();
  const { reply, database } = client;
  for (let i = 3; i < args.length; i += 2) {
    if (!isWord(args[i], 'samples') || i + 1 >= args.length) return reply.error(SYNTAX_ERROR);
    const samples = integerArgument(client, args[i + 1]);
    if (Number.isNaN(samples)) return;
    if (samples < 0) return reply.error(SYNTAX_ERROR);
  }
  const entry = database.at(request, 2).forPeek();
  if (!entry.exists) reply.nullBulk();
  else reply.integer(entry.memoryBytes);
}

function purge({ server, reply }: Client): void {
  server.compaction.purge();
  reply.ok();
}

function statistics(client: Client): void {
  const { memory, keyspace, clients, platform, persistenceStatus } = client.server;
  const replication = client.server.ports.replication.memory();
  const scripts = client.server.ports.scripting.memory();
  const linkBytes = client.server.ports.cluster?.busBytes() ?? 0;
  clients.measure();
  const used = memory.read();
  const resident = platform.memory.residentBytes();
  const keyCount = keyspace.size;
  const overhead = Math.min(
    used,
    memory.startupBytes + keyspace.overheadBytes + client.server.ports.scripting.bytes(),
  );
  const dataset = used - overhead;
  const net = Math.max(1, used - memory.startupBytes);
  const double = (value: number) => () => client.reply.double(value);
  const databases = keyspace.databases
    .filter(({ size }) => size > 0)
    .map(({ index, table }): [string, ReplyMap] => [
      `db.${index}`,
      {
        'overhead.hashtable.main': table.overheadBytes - table.expiring.sizeBytes,
        'overhead.hashtable.expires': table.expiring.sizeBytes,
        'overhead.hashtable.slot-to-keys': 0,
      },
    ]);
  writeMap(client.reply, {
    'peak.allocated': memory.peakBytes,
    'total.allocated': used,
    'startup.allocated': memory.startupBytes,
    'replication.backlog': replication.backlogBytes,
    'clients.slaves': replication.beyondBacklogBytes,
    'clients.normal': clients.outputBytes('normal') + clients.outputBytes('pubsub'),
    'cluster.links': linkBytes,
    'aof.buffer': persistenceStatus.aofBufferedBytes,
    'lua.caches': scripts.cachedScriptBytes,
    'functions.caches': scripts.functionBytes,
    ...Object.fromEntries(databases),
    'overhead.total': overhead,
    'keys.count': keyCount,
    'keys.bytes-per-key': keyCount === 0 ? 0 : Math.floor(net / keyCount),
    'dataset.bytes': dataset,
    'dataset.percentage': double(Math.min(100, (dataset * 100) / net)),
    'peak.percentage': double((used * 100) / memory.peakBytes),
    'allocator.allocated': used,
    'allocator.active': used,
    'allocator.resident': resident,
    'allocator-fragmentation.ratio': double(1),
    'allocator-fragmentation.bytes': 0,
    'allocator-rss.ratio': double(resident / used),
    'allocator-rss.bytes': resident - used,
    'rss-overhead.ratio': double(1),
    'rss-overhead.bytes': 0,
    fragmentation: double(resident / used),
    'fragmentation.bytes': resident - used,
  });
}

function doctor(client: Client): void {
  const { memory, platform } = client.server;
  const used = memory.read();
  const findings: string[] = [];
  if (used * PEAK_RATIO < memory.peakBytes) {
    findings.push('- Peak: memory use was much higher before. V8 gives memory back slowly.');
  }
  if (platform.memory.residentBytes() > used * RESIDENT_RATIO) {
    findings.push('- Resident memory is more than twice what is in use: garbage, buffers, or a past peak.');
  }
  const text =
    used < LITTLE_MEMORY_BYTES
      ? 'Hardly any memory is in use: there is nothing to look at.\n'
      : findings.length === 0
        ? 'Nothing unusual was found about the use of memory.\n'
        : `Things to know about the use of memory:\n\n${findings.join('\n')}\n`;
  client.reply.verbatim('txt', text);
}

function help(client: Client): void {
  writeHelp(client, 'memory', [
    ['DOCTOR', 'Put what is unusual in words.'],
    ['MALLOC-STATS', "Show the allocator's own statistics; there are none."],
    ['PURGE', 'Give free memory back to the system.'],
    ['STATS', 'Show where memory goes.'],
    ['USAGE <key> [SAMPLES <count>]', 'Show what a key and its value take, in bytes.'],
  ]);
}

const REPORT_TIPS: readonly string[] = [
  'nondeterministic_output',
  'request_policy:all_shards',
  'response_policy:special',
];

const subcommand = subcommandsWith({ since: '4.0.0', flags: [] });

export const memoryCommand: CommandSpec = {
  name: 'memory',
  summary: 'Shows where memory goes.',
  since: '4.0.0',
  group: 'server',
  complexity: 'Depends on the subcommand',
  arity: -2,
  flags: [],
  subcommands: [
    subcommand('doctor', 2, 'Puts what is unusual in words.', doctor, { tips: REPORT_TIPS }),
    subcommand('help', 2, 'Describes the subcommands.', help, { flags: ['loading', 'stale'] }),
    subcommand(
      'malloc-stats',
      2,
      "Returns the allocator's own statistics.",
      (client) => client.reply.bulk('Stats not supported for the current allocator'),
      { tips: REPORT_TIPS },
    ),
    subcommand('purge', 2, 'Gives free memory back.', purge, {
      tips: ['request_policy:all_shards', 'response_policy:all_succeeded'],
    }),
    subcommand('stats', 2, 'Returns where memory goes.', statistics, { tips: REPORT_TIPS }),
    subcommand('usage', -3, 'Returns what a key and its value take.', usage, {
      syntax: 'key@0 [SAMPLES=count:integer]',
      flags: ['readonly'],
      keys: [keyAt(2, 'RO')],
    }),
  ],
};
