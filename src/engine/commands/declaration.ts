/** Declares data commands in a line or two each. The commands of a group have most of their properties (traits) in common. */
import type { CommandHandler, CommandSpec } from '../server/dispatch/command.js';

type Traits = Omit<CommandSpec, 'name' | 'syntax' | 'arity' | 'since' | 'summary' | 'handler'>;

/**
 * @param usage the name, a space and the arguments in the notation of argument-syntax.ts
 * @param differences the traits in which this command differs from the others
 */
export type Declare = (
  usage: string,
  arity: number,
  since: string,
  summary: string,
  handler: CommandHandler,
  differences?: Partial<Traits>,
) => CommandSpec;

export function commandsWith(traits: Traits): Declare {
  return (usage, arity, since, summary, handler, differences) => {
    const [name] = usage.split(' ', 1);
    return {
      ...traits,
      ...differences,
      name,
      syntax: usage.slice(name.length + 1),
      arity,
      since,
      summary,
      handler,
    };
  };
}
