/**
 * Derives data modules from the server's command table, for the programs that must not load the engine: the proxy and
 * vedette-cli. In src/ each of these modules has only a declaration file. Needs the compiled modules.
 */
import type * as Syntax from '#built/engine/commands/argument-syntax.js';
import type { Command } from '#built/engine/server/dispatch/command.js';
import { write } from './dist.ts';

type Arguments = ReturnType<typeof Syntax.argumentsOf>;
type DataKind = 'read' | 'scan' | 'write' | 'blocking write';

export async function writeCommandTables(): Promise<void> {
  const { argumentsOf } = await import('#built/engine/commands/argument-syntax.js');
  const { firstKeyIndexOf } = await import('#built/engine/server/dispatch/key-finding.js');
  const commands = await serverCommands();
  const all = commands.flatMap((command) => [command, ...(command.subcommands?.values() ?? [])]);

  const kindOf = (command: Command) =>
    commonValue(command, ({ spec }) => dataKindOf(spec, argumentsOf(spec)));
  // The proxy needs the kind of a subcommand only if the container has none.
  const classified = all.filter(({ parent }) => parent === null || kindOf(parent) === null);
  const namesOf = (kind: DataKind) =>
    classified
      .filter((command) => kindOf(command) === kind)
      .map(({ fullName }) => fullName)
      .join(' ');
  const keyIndexes = commands
    .map((command) => [command.name, commonValue(command, ({ spec }) => firstKeyIndexOf(spec))] as const)
    .filter(([, index]) => index !== null);
  writeModule('proxy/commands/declared-commands.js', {
    READS: JSON.stringify(namesOf('read')),
    SCANS: JSON.stringify(namesOf('scan')),
    WRITES: JSON.stringify(namesOf('write')),
    BLOCKING_WRITES: JSON.stringify(namesOf('blocking write')),
    FIRST_KEY_INDEXES: `new Map(Object.entries(${parsing(Object.fromEntries(keyIndexes))}))`,
  });

  writeModule('apps/vedette-cli/help/builtin-docs.js', {
    BUILTIN_DOCS: parsing(all.map((command) => docsOf(command, argumentsOf(command.spec)))),
  });
}

/** The commands of a data server that is composed on a virtual machine and never started. */
async function serverCommands(): Promise<Command[]> {
  const { ServerConfig } = await import('#built/base/config/server-config.js');
  const { createLogger } = await import('#built/base/log/logger.js');
  const { VirtualWorld } = await import('#built/base/platform/virtual/index.js');
  const { composeDataServer } = await import('#built/instance/launch/data-server.js');
  const platform = new VirtualWorld().createProcess('build');
  const { server } = composeDataServer({
    platform,
    config: new ServerConfig(platform.processes),
    log: createLogger({ platform, level: 'warning', file: '', role: 'M', format: 'redis' }),
    lines: { users: [], renamedCommands: [], sentinel: [], annotations: [], warnings: [] },
    onRoleChange: () => undefined,
    exit: () => undefined,
  });
  return [...server.commands.all()];
}

/** The value of a command. A container has the value on which all its subcommands except HELP agree, or null. */
function commonValue<Value>(command: Command, valueOf: (command: Command) => Value): Value | null {
  if (command.subcommands === null) return valueOf(command);
  const values = [...command.subcommands.values()].filter(({ name }) => name !== 'help').map(valueOf);
  return new Set(values).size === 1 ? values[0] : null;
}

/** Null unless the flags prove how the proxy may resend the command. An admin command may have effects that are not replicated. */
function dataKindOf({ flags }: Command['spec'], args: Arguments): DataKind | null {
  if (flags.includes('admin')) return null;
  if (flags.includes('write')) return flags.includes('blocking') ? 'blocking write' : 'write';
  if (!flags.includes('readonly') || flags.includes('blocking')) return null;
  return args.some(({ name }) => name === 'cursor') ? 'scan' : 'read';
}

function docsOf({ fullName, spec: { summary, since, group } }: Command, args: Arguments): object {
  const words = fullName.toUpperCase().split('|');
  return { name: words.join(' '), words, summary, since, group, args: args.length === 0 ? null : args };
}

/** An expression for a value. V8 parses JSON faster than a literal, and keeps no code for it. */
function parsing(value: unknown): string {
  return `JSON.parse(${JSON.stringify(JSON.stringify(value))})`;
}

function writeModule(path: string, expressions: Readonly<Record<string, string>>): void {
  const lines = Object.entries(expressions).map(([name, code]) => `export const ${name} = ${code};\n`);
  write(path, lines.join(''));
}
