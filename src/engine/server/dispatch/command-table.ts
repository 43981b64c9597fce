/** The table of a server's commands. Each component registers the declarations of its commands here. */
import type { Request } from '../../../base/resp/request.js';
import { toLowerAscii } from '../../../base/resp/ascii.js';
import { scratchBytesOf } from '../../../base/resp/buffer-operations.js';
import { Command, withSubcommands, type CommandSpec } from './command.js';

/** A power of two, several times the number of commands. */
const BUCKETS = 1024;

interface Named {
  /** The name in lower case. It differs from the command's declared name after `rename-command`. */
  readonly name: string;
  readonly command: Command;
}

const NONE: readonly Named[] = [];

export class CommandTable {
  private readonly commands = new Map<string, Command>();
  private readonly buckets = Array.from({ length: BUCKETS }, (): readonly Named[] => NONE);
  private nextId = 0;

  register(specs: readonly CommandSpec[]): void {
    for (const spec of specs) {
      if (this.commands.has(spec.name)) throw new Error(`command ${spec.name} is declared twice`);
      const command = new Command(spec, null, () => this.nextId++);
      this.commands.set(spec.name, command);
      this.setName(spec.name, command);
    }
  }

  /** Adds a command that COMMAND, COMMAND COUNT and the lists of ACL leave out, so that they stay those of Redis. */
  registerUnlisted(spec: CommandSpec): void {
    this.setName(spec.name, new Command(spec, null, () => this.nextId++));
  }

  /** `rename-command`: the command is available under the new name only. An empty name removes it. */
  rename(name: string, newName: string): boolean {
    const lower = toLowerAscii(name);
    const command = this.commands.get(lower);
    if (command === undefined) return false;
    this.setName(lower, null);
    if (newName !== '') this.setName(toLowerAscii(newName), command);
    return true;
  }

  /** Finds a top-level command by its name, in any case. */
  find(name: string): Command | undefined {
    const lower = toLowerAscii(name);
    return this.buckets[bucketOfName(lower)].find((named) => named.name === lower)?.command;
  }

  findRequested(request: Request): Command | undefined {
    const bucket = this.buckets[bucketOf(request.buffer, request.startOf(0), request.lengthOf(0))];
    for (let i = 0; i < bucket.length; i++) if (request.isWord(0, bucket[i].name)) return bucket[i].command;
    return undefined;
  }

  /** The command or subcommand that a request calls. It is the container itself only if there is no further argument. */
  findCalled(request: Request): Command | undefined {
    return this.findRequested(request)?.calledBy(request);
  }

  /** Finds a command by `name` or `container|subcommand`. */
  findFull(fullName: string): Command | undefined {
    const bar = fullName.indexOf('|');
    if (bar === -1) return this.find(fullName);
    return this.find(fullName.slice(0, bar))?.subcommands?.get(toLowerAscii(fullName.slice(bar + 1)));
  }

  /** As {@link findFull}, by the name that the command had before `rename-command`. */
  findDeclared(fullName: string): Command | undefined {
    const [name, subcommand, ...rest] = toLowerAscii(fullName).split('|');
    const command = this.commands.get(name) ?? this.find(name);
    if (rest.length > 0) return undefined;
    return subcommand === undefined ? command : command?.subcommands?.get(subcommand);
  }

  /** Top-level commands in the order of registration. */
  all(): IterableIterator<Command> {
    return this.commands.values();
  }

  get size(): number {
    return this.commands.size;
  }

  resetStatistics(): void {
    for (const command of withSubcommands(this.all())) command.resetStatistics();
  }

  private setName(name: string, command: Command | null): void {
    const index = bucketOfName(name);
    const others = this.buckets[index].filter((named) => named.name !== name);
    this.buckets[index] = command === null ? others : [...others, { name, command }];
  }
}

function bucketOfName(name: string): number {
  return bucketOf(scratchBytesOf(name), 0, name.length);
}

/** Hashes the length and four letters of a name. The lower five bits of a letter are the same in both cases. */
function bucketOf(bytes: Buffer, start: number, length: number): number {
  if (length < 2) return 0;
  const end = start + length;
  const head = ((bytes[start] & 31) << 5) | (bytes[start + 1] & 31);
  const tail = ((bytes[end - 2] & 31) << 5) | (bytes[end - 1] & 31);
  return (Math.imul((length << 20) | (head << 10) | tail, 0x9e3779b1) >>> 16) & (BUCKETS - 1);
}

/** The part of the table that ACL rules need. */
export type CommandNames = Pick<CommandTable, 'all' | 'findFull'>;
