/** Describes an overloaded server of `vedette serve`: it is working, but its clients have to wait. Pure. */
import * as v from 'valibot';
import { count, type Shaped } from '../../base/platform/json-schemas.js';

export const overloadShape = v.object({
  /** `queue`: commands arrive faster than they run. `command`: one is slow. `replay`: a replica applies a slow write. */
  cause: v.picklist(['queue', 'command', 'replay']),
  /** The command that takes most of the time, and its client. Both are empty for a replay. */
  command: v.string(),
  client: v.string(),
  /** On the wall clock. */
  sinceMs: count,
});
export type OverloadReport = Shaped<typeof overloadShape>;

export function describeOverload({ cause, command, client }: OverloadReport): string {
  switch (cause) {
    case 'queue':
      return `commands arrive faster than it can run them, mostly '${command}', last from the client ${client}`;
    case 'command':
      return `it is running '${command}' of the client ${client}`;
    case 'replay':
      return "it is replaying a slow write, which the master's slow log names";
  }
}
