/** Declares the subcommands of a container such as ACL or MEMORY, which share most of their properties. */
import type { CommandHandler, CommandSpec } from '../server/dispatch/command.js';

export function subcommandsWith(defaults: Pick<CommandSpec, 'since' | 'flags' | 'tips'>) {
  return (
    name: string,
    arity: number,
    summary: string,
    handler: CommandHandler,
    details: Partial<CommandSpec> = {},
  ): CommandSpec => ({
    name,
    summary,
    group: 'server',
    complexity: 'O(1)',
    arity,
    ...defaults,
    ...details,
    handler,
  });
}
