/**
 * The command flags of a script call, for the checks before the script runs. The flags that a script declares decide
 * whether the call is a write, needs memory and may run on a stale replica. A script without declared flags has the
 * flags of the command that calls it.
 */
import { Command, type CommandFlag } from '../server/dispatch/command.js';
import type { ScriptFlags } from './script-flags.js';

const DECIDED_BY_SCRIPT: readonly CommandFlag[] = ['stale', 'denyoom', 'write', 'may_replicate'];

export class ScriptCommandFlags {
  private readonly declaredCommands = new Map<string, Command>();

  /** The called command with the flags that the script declares. The copy is in no command table and has no statistics. */
  apply(called: Command, flags: ScriptFlags | null): Command {
    if (flags === null || flags.isUndeclared) return called;
    const declared: CommandFlag[] = called.spec.flags.filter((flag) => !DECIDED_BY_SCRIPT.includes(flag));
    if (!flags.allowsOutOfMemory) declared.push('denyoom');
    if (!flags.forbidsWrites) declared.push('write');
    if (flags.allowsStale) declared.push('stale');
    const key = `${called.fullName} ${declared.join()}`;
    let declaredCommand = this.declaredCommands.get(key);
    if (declaredCommand === undefined) {
      declaredCommand = new Command({ ...called.spec, flags: declared }, null, () => called.id);
      this.declaredCommands.set(key, declaredCommand);
    }
    return declaredCommand;
  }
}
