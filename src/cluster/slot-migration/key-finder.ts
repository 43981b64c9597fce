/** Finds the keys of propagated commands. Commands without keys have none, and neither have those on shard channels. */
import type { Command } from '../../server/dispatch/command.js';
import type { CommandTable } from '../../server/dispatch/command-table.js';
import { toLowerAscii } from '../../resp/ascii.js';
import {
  eachRoutingKey,
  isShardPubSub,
  routingKeysOf,
  type RoutingKeys,
} from '../redirection/routing-keys.js';

interface Known {
  readonly command: Command;
  readonly routing: RoutingKeys;
}

const NO_KEYS: readonly string[] = [];

export class KeyFinder {
  private readonly known = new Map<string, Known | null>();
  private found: string[] = [];

  constructor(private readonly commands: CommandTable) {}

  keysOf(args: readonly string[]): readonly string[] {
    let known = this.known.get(args[0]);
    if (known === undefined) known = this.learn(args[0], this.commands.find(args[0]) ?? null);
    if (known === null) return NO_KEYS;
    if (known.command.subcommands !== null) {
      const name = `${args[0]} ${toLowerAscii(args[1] ?? '')}`;
      const sub = known.command.subcommands.get(toLowerAscii(args[1] ?? '')) ?? null;
      known = this.known.get(name) ?? this.learn(name, sub);
      if (known === null) return NO_KEYS;
    }
    this.found = [];
    eachRoutingKey(known.routing, known.command, args, this.take);
    return this.found;
  }

  private readonly take = (key: string): boolean => {
    this.found.push(key);
    return true;
  };

  private learn(name: string, command: Command | null): Known | null {
    const known =
      command === null || isShardPubSub(command) ? null : { command, routing: routingKeysOf(command) };
    this.known.set(name, known);
    return known;
  }
}
