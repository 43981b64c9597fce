/** The commands that a replay knows. */
import { dataCommands } from '../../../engine/commands/index.js';
import { serverCommands } from '../../../engine/commands/server-commands.js';
import { CommandTable } from '../../../engine/server/dispatch/command-table.js';
import { isForeign } from '../../../engine/persistence/rdb/value-conversion.js';
import { keySlot } from '../../../base/resp/key-slot.js';
import type { Request } from '../../../base/resp/request.js';
import type { Client } from '../../../engine/server/clients/client.js';
import type { CommandSpec } from '../../../engine/server/dispatch/command.js';
import { slotSetOf } from '../slot-owners.js';

function command(name: string, run: (client: Client, request: Request) => void): CommandSpec {
  return {
    name,
    summary: 'A command of a replication stream.',
    since: '7.0.0',
    group: 'server',
    complexity: 'O(N) in the number of keys',
    arity: -2,
    flags: ['write'],
    handler(client, request) {
      run(client, request);
      client.reply.ok();
    },
  };
}

/** A server without replication and cluster mode lacks these commands. */
const streamOnlyCommands: readonly CommandSpec[] = [
  command('replconf', () => undefined),
  // The other CLUSTER subcommands concern slot owners, which a backup's checkpoints record.
  command('cluster', (client, request) => {
    if (request.isWord(1, 'flushslot')) deleteSlots(client, [[request.integer(2), request.integer(2)]]);
  }),
  command('trimslots', (client, request) => {
    const ranges: [number, number][] = [];
    for (let i = 3; i + 1 < request.count; i += 2) ranges.push([request.integer(i), request.integer(i + 1)]);
    deleteSlots(client, ranges);
  }),
];

/** The commands of a replay, besides those that scripting and persistence register themselves. */
export const replayedCommands = [...dataCommands, ...serverCommands, ...streamOnlyCommands];
const SCRIPT_COMMANDS = ['function', 'script', 'eval', 'evalsha', 'fcall'];
const PAYLOAD_COMMANDS = ['restore', 'restore-asking'];
const PAYLOAD_INDEX = 3;

/** A replay cannot apply a command that is renamed, or belongs to a module. */
export function replayTest(): (request: Request) => boolean {
  const table = new CommandTable();
  table.register(replayedCommands);
  return (request) => {
    const known = table.findCalled(request);
    if (known !== undefined) return known.acceptsArgumentCount(request.count);
    if (PAYLOAD_COMMANDS.some((name) => request.isWord(0, name)))
      return request.count > PAYLOAD_INDEX && !isForeign(request.buffer[request.startOf(PAYLOAD_INDEX)]);
    return SCRIPT_COMMANDS.some((name) => request.isWord(0, name));
  };
}

function deleteSlots({ server }: Client, ranges: readonly (readonly [number, number])[]): void {
  const slots = slotSetOf(ranges);
  for (const database of server.keyspace.databases) {
    database.forEach((entry) => {
      if (slots.has(keySlot(entry.key))) entry.remove();
    });
  }
}
