/** The table of a server's commands. Each part registers the declarations of its commands here. */
import { toLowerAscii, toUpperAscii } from '../../resp/ascii.js';
import { Command, type CommandSpec } from './command.js';

export class CommandTable {
  /** Keys are both usual spellings, `get` and `GET`, so that these need no conversion. */
  private readonly bySpelling = new Map<string, Command>();
  private readonly commands = new Map<string, Command>();
  private nextId = 0;

  register(specs: readonly CommandSpec[]): void {
    for (const spec of specs) {
      if (this.commands.has(spec.name)) throw new Error(`command ${spec.name} is declared twice`);
      const command = new Command(spec, null, () => this.nextId++);
      this.commands.set(spec.name, command);
      this.bySpelling.set(spec.name, command);
      this.bySpelling.set(toUpperAscii(spec.name), command);
    }
  }

  /** `rename-command`: the command is available under the new name only. An empty name removes it. */
  rename(name: string, newName: string): boolean {
    const lower = toLowerAscii(name);
    const command = this.commands.get(lower);
    if (command === undefined) return false;
    this.bySpelling.delete(lower);
    this.bySpelling.delete(toUpperAscii(lower));
    if (newName !== '') {
      this.bySpelling.set(toLowerAscii(newName), command);
      this.bySpelling.set(toUpperAscii(newName), command);
    }
    return true;
  }

  /** Finds a top-level command by the name a client sent. */
  find(name: string): Command | undefined {
    return this.bySpelling.get(name) ?? this.bySpelling.get(toLowerAscii(name));
  }

  /**
   * The command or subcommand that these arguments call. It is the container itself only if there is no further
   * argument.
   */
  findCalled(args: readonly string[]): Command | undefined {
    const found = this.find(args[0] ?? '');
    if (found === undefined || found.subcommands === null || args.length === 1) return found;
    return found.subcommands.get(toLowerAscii(args[1]));
  }

  /** Finds a command by `name` or `container|subcommand`. */
  findFull(fullName: string): Command | undefined {
    const bar = fullName.indexOf('|');
    if (bar === -1) return this.find(fullName);
    return this.find(fullName.slice(0, bar))?.subcommands?.get(toLowerAscii(fullName.slice(bar + 1)));
  }

  /** Top-level commands in the order of registration. */
  all(): IterableIterator<Command> {
    return this.commands.values();
  }

  get size(): number {
    return this.commands.size;
  }

  resetStatistics(): void {
    for (const command of this.commands.values()) {
      command.resetStatistics();
      for (const sub of command.subcommands?.values() ?? []) sub.resetStatistics();
    }
  }
}
