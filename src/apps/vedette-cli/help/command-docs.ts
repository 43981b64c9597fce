/** Descriptions of commands, from the server's COMMAND DOCS or from Vedette's own table. */
import type { ArgumentType, CommandArgument } from '../../../engine/commands/argument-syntax.js';
import { compareBytes, toUpperAscii } from '../../../base/resp/ascii.js';
import type { WireReply } from '../../../base/resp/reply-reader.js';

export interface CommandDocs {
  /** `CONFIG GET`, in upper case. */
  readonly name: string;
  readonly words: readonly string[];
  readonly summary: string;
  readonly since: string;
  readonly group: string;
  /** Null when the arguments are unknown or there are none. */
  readonly args: readonly CommandArgument[] | null;
}

/** Accepts RESP2 and RESP3. Null for a reply that is not that of COMMAND DOCS. */
export function readCommandDocs(reply: WireReply): CommandDocs[] | null {
  if (reply.type !== 'map' && reply.type !== 'array') return null;
  return fieldsOf(reply).flatMap(([name, docs]) => readCommand(null, name, docs));
}

/** redis-cli lists commands in this order. */
export function sortedByName(commands: readonly CommandDocs[]): CommandDocs[] {
  return commands.toSorted((a, b) => compareBytes(a.name, b.name));
}

/** Reads a command and its subcommands. */
function readCommand(container: string | null, fullName: string, docs: WireReply): CommandDocs[] {
  const fields = new Map(fieldsOf(docs));
  const shortName = toUpperAscii(fullName.slice(fullName.indexOf('|') + 1));
  const words = container === null ? [shortName] : [container, shortName];
  const args = fields.get('arguments');
  const subcommands = fields.get('subcommands');
  return [
    {
      name: words.join(' '),
      words,
      summary: textOf(fields.get('summary')),
      since: textOf(fields.get('since')),
      group: textOf(fields.get('group')),
      args: args === undefined ? null : itemsOf(args).map(readArgument),
    },
    ...(subcommands === undefined ? [] : fieldsOf(subcommands)).flatMap(([name, sub]) =>
      readCommand(shortName, name, sub),
    ),
  ];
}

function readArgument(reply: WireReply): CommandArgument {
  const fields = new Map(fieldsOf(reply));
  const flags = itemsOf(fields.get('flags')).map(textOf);
  const optionalText = (name: string): string | null => {
    const field = fields.get(name);
    return field === undefined ? null : textOf(field);
  };
  return {
    name: textOf(fields.get('name')),
    type: textOf(fields.get('type')) as ArgumentType,
    displayText: optionalText('display_text'),
    keySpec: null,
    token: optionalText('token'),
    since: optionalText('since'),
    deprecatedSince: optionalText('deprecated_since'),
    isOptional: flags.includes('optional'),
    isMultiple: flags.includes('multiple'),
    isTokenMultiple: flags.includes('multiple_token'),
    parts: itemsOf(fields.get('arguments')).map(readArgument),
  };
}

/** The fields of a map, or of a flat array in RESP2. */
function fieldsOf(reply: WireReply): [string, WireReply][] {
  if (reply.type === 'map') return reply.entries.map(([name, value]) => [textOf(name), value]);
  const items = itemsOf(reply);
  return items.flatMap((item, index): [string, WireReply][] =>
    index % 2 === 0 && index + 1 < items.length ? [[textOf(item), items[index + 1]!]] : [],
  );
}

function itemsOf(reply: WireReply | undefined): readonly WireReply[] {
  return reply?.type === 'array' || reply?.type === 'set' ? reply.items : [];
}

function textOf(reply: WireReply | undefined): string {
  return reply?.type === 'bulk' || reply?.type === 'simple' || reply?.type === 'verbatim' ? reply.text : '';
}
