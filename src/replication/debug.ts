/** DEBUG subcommands with which tests cause faults of replication. */
import { encodeCommands } from '../base/resp/command-writer.js';
import type { CommandHandler } from '../engine/server/dispatch/command.js';
import type { History } from './stream/history.js';

export function replicationDebugSubcommands(history: History): [string, CommandHandler][] {
  return [
    [
      // Appends a command to the stream without executing it here.
      'replicate',
      (client, request) => {
        history.stream.append(-1, encodeCommands([request.texts(2)]));
        client.reply.ok();
      },
    ],
    [
      // Changes the replication id, so that replicas need a full resynchronization.
      'change-repl-id',
      (client) => {
        client.server.log.notice('Changing replication IDs after receiving change-repl-id');
        history.changeId();
        client.reply.ok();
      },
    ],
  ];
}
