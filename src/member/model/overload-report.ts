/** Describes an overloaded server of `vedette serve`: it is working, but its clients have to wait. Pure. */

export const OVERLOAD_CAUSES = ['queue', 'command', 'replay'] as const;

export interface OverloadReport {
  /** `queue`: commands arrive faster than they run. `command`: one is slow. `replay`: a replica applies a slow write. */
  readonly cause: (typeof OVERLOAD_CAUSES)[number];
  /** The command that takes most of the time, and its client. Both are empty for a replay. */
  readonly command: string;
  readonly client: string;
  /** On the wall clock. */
  readonly sinceMs: number;
}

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
