/** Gives the commands of a simulated server a CPU cost. The cost is part of a key, so replicas pay it again when they replay a write. */
import type { VirtualProcess } from '../../../src/base/platform/virtual/index.js';
import { requestOf } from '../../../src/base/resp/command-writer.js';
import type { CommandHandler } from '../../../src/engine/server/dispatch/command.js';
import type { Server } from '../../../src/engine/server/server.js';

const COSTLY_COMMANDS = ['lrange', 'mset'];
const COSTLY_KEY = /^\{\w+\}cost:([0-9.]+)$/;

/** A key that makes LRANGE and MSET take `costMs` when it is their first key. */
export function costlyKey(hashTag: string, costMs: number): string {
  return `{${hashTag}}cost:${costMs}`;
}

/** @returns a function that makes the commands free again */
export function chargeCosts(server: Server): () => void {
  const originals = COSTLY_COMMANDS.map((name) => {
    const command = server.commands.findRequested(requestOf([name]))!;
    const original = command.handler!;
    const handler: CommandHandler = (client, request) => {
      (server.platform as VirtualProcess).compute(Number(COSTLY_KEY.exec(request.text(1))?.[1] ?? 0));
      original(client, request);
    };
    Object.assign(command, { handler });
    return { command, original };
  });
  return () => originals.forEach(({ command, original }) => Object.assign(command, { handler: original }));
}
