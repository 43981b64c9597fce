/** Writes the declaration of a command in the forms of COMMAND, COMMAND INFO and COMMAND DOCS. */
import {
  writeBulks,
  writeMap,
  writeMapEntries,
  writeSimpleStrings,
  type ReplyMap,
  type ReplySink,
} from '../../base/resp/reply-sink.js';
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

export function writeCommandDocs(reply: ReplySink, commands: readonly Command[]): void {
  writeMapEntries(
    reply,
    commands.map((command) => [command.fullName, () => writeDocsOf(reply, command)]),
  );
}

function writeDocsOf(reply: ReplySink, command: Command): void {
  const { summary, since, changes = [], group, complexity, deprecatedSince, replacedBy } = command.spec;
  const args = argumentsOf(command.spec);
  const subcommands = [...(command.subcommands?.values() ?? [])];
  writeMap(reply, {
    summary,
    since,
    group,
    complexity,
    deprecated_since: deprecatedSince,
    replaced_by: replacedBy,
    doc_flags: deprecatedSince === undefined ? undefined : () => writeSimpleStrings(reply, ['deprecated']),
    history: changes.length === 0 ? undefined : () => writeChanges(reply, changes),
    arguments: args.length === 0 ? undefined : () => writeArguments(reply, args),
    subcommands: subcommands.length === 0 ? undefined : () => writeCommandDocs(reply, subcommands),
  });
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
  writeMap(reply, {
    name,
    type,
    display_text: displayText ?? undefined,
    key_spec_index: keySpec ?? undefined,
    token: token ?? undefined,
    since: since ?? undefined,
    deprecated_since: deprecatedSince ?? undefined,
    flags: flags.length === 0 ? undefined : () => writeSimpleStrings(reply, flags),
    arguments: parts.length === 0 ? undefined : () => writeArguments(reply, parts),
  });
}

function visibleFlags(command: Command, hasMovableKeys: boolean): CommandFlag[] {
  const { flags } = command.spec;
  return COMMAND_FLAGS.filter(
    (flag) =>
      !HIDDEN_FLAGS.includes(flag) && (flags.includes(flag) || (flag === 'movablekeys' && hasMovableKeys)),
  );
}

function writeKeySpec(reply: ReplySink, { flags, begin, find }: KeySpec): void {
  writeMap(reply, {
    flags: () => writeSimpleStrings(reply, flags),
    begin_search: describeBeginSearch(begin),
    find_keys: describeFindKeys(find),
  });
}

function describeBeginSearch(begin: KeySpec['begin']): ReplyMap {
  if (begin === 'unknown') return { type: 'unknown', spec: {} };
  if ('index' in begin) return { type: 'index', spec: { index: begin.index } };
  return { type: 'keyword', spec: { keyword: begin.keyword, startfrom: begin.startFrom } };
}

function describeFindKeys(find: KeySpec['find']): ReplyMap {
  if (find === 'unknown') return { type: 'unknown', spec: {} };
  if ('lastKey' in find)
    return { type: 'range', spec: { lastkey: find.lastKey, keystep: find.step, limit: find.limit } };
  return {
    type: 'keynum',
    spec: { keynumidx: find.keyCountIndex, firstkey: find.firstKey, keystep: find.step },
  };
}
