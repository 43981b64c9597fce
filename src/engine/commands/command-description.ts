/** Writes the declaration of a command in the forms of COMMAND, COMMAND INFO and COMMAND DOCS. */
import { writeBulks, type ReplySink } from '../../base/resp/reply-sink.js';
import {
  ACL_CATEGORIES,
  COMMAND_FLAGS,
  type Command,
  type CommandFlag,
  type KeySpec,
} from '../server/dispatch/command.js';
import { legacyKeyRange } from '../server/dispatch/legacy-key-range.js';
import { argumentsOf, type CommandArgument } from './argument-syntax.js';

/** The flags that Redis does not show. */
const HIDDEN_FLAGS: readonly CommandFlag[] = ['may_replicate', 'touches_arbitrary_keys'];

export function writeCommandInfo(reply: ReplySink, command: Command): void {
  const range = legacyKeyRange(command.spec.keys ?? []);
  reply.arrayHeader(10);
  reply.bulk(command.fullName);
  reply.integer(command.arity);
  writeSimpleStrings(reply, visibleFlags(command, range.isMovable));
  reply.integer(range.first);
  reply.integer(range.last);
  reply.integer(range.step);
  writeSimpleStrings(
    reply,
    ACL_CATEGORIES.filter((category) => command.categories.has(category)).map((name) => `@${name}`),
  );
  writeBulks(reply, command.spec.tips ?? []);
  const keySpecs = command.spec.keys ?? [];
  reply.setHeader(keySpecs.length);
  for (const spec of keySpecs) writeKeySpec(reply, spec);
  const subcommands = [...(command.subcommands?.values() ?? [])];
  reply.arrayHeader(subcommands.length);
  for (const sub of subcommands) writeCommandInfo(reply, sub);
}

export function writeCommandDocs(reply: ReplySink, command: Command): void {
  const { summary, since, changes = [], group, complexity, deprecatedSince, replacedBy } = command.spec;
  const texts: [string, string | undefined][] = [
    ['summary', summary],
    ['since', since],
    ['group', group],
    ['complexity', complexity],
    ['deprecated_since', deprecatedSince],
    ['replaced_by', replacedBy],
  ];
  const known = texts.filter((entry): entry is [string, string] => entry[1] !== undefined);
  const isDeprecated = deprecatedSince !== undefined;
  const args = argumentsOf(command.spec);
  const subcommands = [...(command.subcommands?.values() ?? [])];
  const more = [isDeprecated, changes.length > 0, args.length > 0, subcommands.length > 0].filter(Boolean);
  reply.mapHeader(known.length + more.length);
  for (const [name, text] of known) {
    reply.bulk(name);
    reply.bulk(text);
  }
  if (isDeprecated) {
    reply.bulk('doc_flags');
    writeSimpleStrings(reply, ['deprecated']);
  }
  if (changes.length > 0) {
    reply.bulk('history');
    writeChanges(reply, changes);
  }
  if (args.length > 0) {
    reply.bulk('arguments');
    writeArguments(reply, args);
  }
  if (subcommands.length === 0) return;
  reply.bulk('subcommands');
  reply.mapHeader(subcommands.length);
  for (const sub of subcommands) {
    reply.bulk(sub.fullName);
    writeCommandDocs(reply, sub);
  }
}

function writeChanges(reply: ReplySink, changes: readonly string[]): void {
  reply.setHeader(changes.length);
  for (const change of changes) {
    const versionEnd = change.indexOf(' ');
    reply.arrayHeader(2);
    reply.bulk(change.slice(0, versionEnd));
    reply.bulk(change.slice(versionEnd + 1));
  }
}

function writeArguments(reply: ReplySink, args: readonly CommandArgument[]): void {
  reply.arrayHeader(args.length);
  for (const argument of args) writeArgument(reply, argument);
}

function writeArgument(reply: ReplySink, argument: CommandArgument): void {
  const { name, type, displayText, keySpec, token, since, deprecatedSince, parts } = argument;
  const flags = [
    ...(argument.isOptional ? ['optional'] : []),
    ...(argument.isMultiple ? ['multiple'] : []),
    ...(argument.isTokenMultiple ? ['multiple_token'] : []),
  ];
  const fields: [string, string | number | null][] = [
    ['name', name],
    ['type', type],
    ['display_text', displayText],
    ['key_spec_index', keySpec],
    ['token', token],
    ['since', since],
    ['deprecated_since', deprecatedSince],
  ];
  const known = fields.filter((field): field is [string, string | number] => field[1] !== null);
  reply.mapHeader(known.length + (flags.length > 0 ? 1 : 0) + (parts.length > 0 ? 1 : 0));
  for (const [field, value] of known) {
    reply.bulk(field);
    if (typeof value === 'number') reply.integer(value);
    else reply.bulk(value);
  }
  if (flags.length > 0) {
    reply.bulk('flags');
    writeSimpleStrings(reply, flags);
  }
  if (parts.length > 0) {
    reply.bulk('arguments');
    writeArguments(reply, parts);
  }
}

export function writeSimpleStrings(reply: ReplySink, items: readonly string[]): void {
  reply.setHeader(items.length);
  for (const word of items) reply.simple(word);
}

function visibleFlags(command: Command, hasMovableKeys: boolean): CommandFlag[] {
  const { flags } = command.spec;
  return COMMAND_FLAGS.filter(
    (flag) =>
      !HIDDEN_FLAGS.includes(flag) && (flags.includes(flag) || (flag === 'movablekeys' && hasMovableKeys)),
  );
}

function writeKeySpec(reply: ReplySink, spec: KeySpec): void {
  const { flags, begin, find } = spec;
  reply.mapHeader(3);
  reply.bulk('flags');
  writeSimpleStrings(reply, flags);
  reply.bulk('begin_search');
  if (begin === 'unknown') writePart(reply, 'unknown', []);
  else if ('index' in begin) writePart(reply, 'index', [['index', begin.index]]);
  else {
    writePart(reply, 'keyword', [
      ['keyword', begin.keyword],
      ['startfrom', begin.startFrom],
    ]);
  }
  reply.bulk('find_keys');
  if (find === 'unknown') writePart(reply, 'unknown', []);
  else if ('lastKey' in find) {
    writePart(reply, 'range', [
      ['lastkey', find.lastKey],
      ['keystep', find.step],
      ['limit', find.limit],
    ]);
  } else {
    writePart(reply, 'keynum', [
      ['keynumidx', find.keyCountIndex],
      ['firstkey', find.firstKey],
      ['keystep', find.step],
    ]);
  }
}

function writePart(
  reply: ReplySink,
  type: string,
  fields: readonly (readonly [string, string | number])[],
): void {
  reply.mapHeader(2);
  reply.bulk('type');
  reply.bulk(type);
  reply.bulk('spec');
  reply.mapHeader(fields.length);
  for (const [name, value] of fields) {
    reply.bulk(name);
    if (typeof value === 'number') reply.integer(value);
    else reply.bulk(value);
  }
}
