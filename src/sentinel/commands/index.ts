/** The commands that only a sentinel has: SENTINEL with its subcommands, and its own PUBLISH and ROLE. */
import { writeBulks } from '../../base/resp/reply-sink.js';
import { writeHelp } from '../../engine/commands/help.js';
import type { Client } from '../../engine/server/clients/client.js';
import type { CommandSpec } from '../../engine/server/dispatch/command.js';
import { HELLO_CHANNEL } from '../../engine/server/hello-channel.js';
import type { Sentinel } from '../sentinel.js';
import { debuggingSubcommands } from './debugging.js';
import { failoverSubcommands } from './failover.js';
import { flushSubcommands, globalSettingsSubcommands } from './global-settings.js';
import { inspectionSubcommands } from './inspection.js';
import { monitoringSubcommands } from './monitoring.js';
import { challengeSubcommand } from './auth-challenge.js';

export function sentinelCommands(sentinel: Sentinel): CommandSpec[] {
  const subcommands = [
    ...inspectionSubcommands(sentinel),
    ...monitoringSubcommands(sentinel),
    ...globalSettingsSubcommands(sentinel),
    ...flushSubcommands(sentinel),
    ...failoverSubcommands(sentinel),
    ...debuggingSubcommands(sentinel),
    challengeSubcommand(sentinel),
  ];
  return sentinelCommandTable(
    subcommands,
    () => [...sentinel.masters.keys()],
    (hello, { user }) => sentinel.hellos.receive(hello, { user }),
  );
}

/** Builds a sentinel's commands from its subcommands. A `vedette serve` member has the same commands, with other subcommands. */
export function sentinelCommandTable(
  subcommands: readonly CommandSpec[],
  masterNames: () => readonly string[],
  onHello: (payload: string, client: Client) => void,
): CommandSpec[] {
  return [
    {
      name: 'sentinel',
      summary: 'A container for Redis Sentinel commands.',
      since: '2.8.4',
      group: 'sentinel',
      complexity: 'Depends on subcommand.',
      arity: -2,
      flags: ['admin'],
      subcommands: withPrimaryNames([
        ...subcommands,
        {
          name: 'help',
          summary: 'Describes the subcommands.',
          since: '6.2.0',
          group: 'sentinel',
          arity: 2,
          flags: ['loading', 'stale'],
          handler: writeSentinelHelp,
        },
      ]),
    },
    {
      name: 'publish',
      syntax: 'channel message',
      summary: 'Takes the hello message of another sentinel.',
      since: '2.0.0',
      group: 'pubsub',
      arity: 3,
      flags: ['pubsub', 'loading', 'stale', 'fast'],
      handler: (client, request) => {
        const { reply } = client;
        if (request.text(1) !== HELLO_CHANNEL)
          return reply.error('ERR Only HELLO messages are accepted by Sentinel instances.');
        onHello(request.text(2), client);
        reply.integer(1);
      },
    },
    {
      name: 'role',
      summary: 'Tells that this is a sentinel, and which masters it monitors.',
      since: '2.8.12',
      group: 'server',
      arity: 1,
      flags: ['noscript', 'loading', 'stale', 'fast'],
      categories: ['admin', 'dangerous'],
      handler: ({ reply }) => {
        reply.arrayHeader(2);
        reply.bulk('sentinel');
        writeBulks(reply, masterNames());
      },
    },
  ];
}

/** Adds Valkey's names, such as PRIMARIES for MASTERS. */
function withPrimaryNames(subcommands: readonly CommandSpec[]): CommandSpec[] {
  return subcommands.flatMap((spec) => {
    const name = spec.name.replace('masters', 'primaries').replace('master', 'primary');
    return name === spec.name ? [spec] : [spec, { ...spec, name, since: '8.0.0' }];
  });
}

function writeSentinelHelp(client: Client): void {
  writeHelp(client, 'sentinel', [
    [
      'CKFAILOVER <master-name> [<timeout>]',
      'Check whether this sentinel could save its vote and promote each replica.',
    ],
    ['CKQUORUM <master-name>', 'Check whether quorum and majority can be reached to fail over a master.'],
    ['CONFIG SET <param> <value> [<param> <value> ...]', 'Change settings of the sentinel as a whole.'],
    ['CONFIG GET <param> [<param> ...]', 'Show settings of the sentinel as a whole.'],
    ['DEBUG [<param> <value> ...]', 'Show or change periods and limits, in milliseconds.'],
    ['GET-MASTER-ADDR-BY-NAME <master-name>', 'Tell the ip and port of the master with that name.'],
    [
      'FAILOVER <master-name> [COORDINATED | ACCEPT-LOSS]',
      'Fail over now, without asking other sentinels; or with the help of the living master; or in a durable group even if acknowledged writes are lost.',
    ],
    ['FLUSHCONFIG', 'Write the configuration file anew, with the present state.'],
    ['HISTORY', 'Show the steps of the last failovers that this sentinel has seen.'],
    ['INFO-CACHE <master-name> [<master-name> ...]', 'Show the last INFO of masters and their replicas.'],
    [
      'IS-MASTER-DOWN-BY-ADDR <ip> <port> <current-epoch> <runid>',
      'Tell whether the master at ip:port is down from the point of view of this sentinel.',
    ],
    ['MASTER <master-name>', 'Show the state of a master.'],
    ['MASTERS', 'Show the state of all monitored masters.'],
    ['MONITOR <name> <ip> <port> <quorum>', 'Begin to monitor a master.'],
    ['MYID', 'Tell the id of this sentinel.'],
    ['PENDING-SCRIPTS', 'Show the scripts that run or wait.'],
    [
      'PRIMARY, PRIMARIES, GET-PRIMARY-ADDR-BY-NAME, IS-PRIMARY-DOWN-BY-ADDR',
      'The same as the names with MASTER.',
    ],
    ['RANKING <master-name>', 'Tell which replica would be promoted now, and why the others would not.'],
    ['REMOVE <master-name>', 'Stop monitoring a master.'],
    ['REPLICAS <master-name>', 'Show the replicas of a master.'],
    ['RESET <pattern>', 'Forget replicas, sentinels and state of the masters that match.'],
    ['SENTINELS <master-name>', 'Show the other sentinels of a master.'],
    ['SET <master-name> <option> <value> [<option> <value> ...]', 'Change settings of a master.'],
    [
      'SIMULATE-FAILURE [CRASH-AFTER-ELECTION] [CRASH-AFTER-PROMOTION] [HELP]',
      'Make this sentinel die at a moment of the next failover.',
    ],
  ]);
}
