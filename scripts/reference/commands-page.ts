/** Makes docs/reference/commands.md from the help of the executables. */
import {
  EXIT_STATUSES,
  LISTED_SUBCOMMANDS,
  OTHER_EXECUTABLES,
  PAGES,
  SHARED_OPTIONS,
  VARIABLES,
} from './command-lines.ts';
import { outputOf, subcommands, type CommandHelp, type Row } from './help-texts.ts';
import { code, GENERATED, table } from './markdown.ts';

interface OptionSet {
  readonly title: string;
  readonly rows: readonly Row[];
}

const VARIABLE = /(?:, | ?\()env: (\w+)\)$/;
const MEMBER_ARGUMENT = 'member';

const anchorOf = (title: string): string => title.toLowerCase().replaceAll(' ', '-');
const linkTo = (title: string, text = title): string => `[${text}](#${anchorOf(title)})`;
const parentOf = ({ name }: CommandHelp): string => name.replace(/ \S+$/, '');
const isSameRow = (a: Row, b: Row): boolean => a[0] === b[0] && a[1] === b[1];
const block = (text: string): string => `\`\`\`text\n${text}\n\`\`\``;

/** Marks the flags, variables and placeholders in a text of the help. */
function prose(text: string): string {
  return text.replaceAll(/`[^`]*`|(?<![\w-])(?:--[a-z][\w-]*|(?:VEDETTE|REDISCLI)_\w+|<\w+>)/g, (word) =>
    word.startsWith('`') ? word : code(word),
  );
}

function sentence(text: string): string {
  return `${prose(text[0].toUpperCase() + text.slice(1))}.`;
}

function optionsTable(rows: readonly Row[]): string {
  const variables = rows.map(([, meaning]) => VARIABLE.exec(meaning)?.[1]);
  const cells = rows.map(([term, meaning]) => [
    code(term),
    prose(meaning.replace(VARIABLE, (found) => (found.startsWith(',') ? ')' : ''))),
  ]);
  if (variables.every((name) => name === undefined)) return table(['option', 'meaning'], cells);
  return table(
    ['option', 'meaning', 'variable'],
    cells.map((row, index) => row.concat(variables[index] === undefined ? '' : code(variables[index]))),
  );
}

function sharedOptionsOf(commands: readonly CommandHelp[]): OptionSet[] {
  return Object.entries(SHARED_OPTIONS).map(([title, [name, ...flags]]) => {
    const { options } = commands.find((command) => command.name === name)!;
    const [first, last] = flags.map((flag) => options.findIndex(([term]) => term.split(' ').includes(flag)));
    if (first === -1 || last < first) throw new Error(`${name} lacks the ${title} ${flags.join(' to ')}`);
    return { title, rows: options.slice(first, last + 1) };
  });
}

const hasRow = (rows: readonly Row[], row: Row): boolean => rows.some((other) => isSameRow(row, other));

/** Moves the options that all subcommands of a command have to that command. */
function withCommonOptionsAtParents(commands: readonly CommandHelp[]): CommandHelp[] {
  const commonOptionsOf = (name: string): Row[] => {
    const children = name === 'vedette' ? [] : commands.filter((each) => parentOf(each) === name);
    return children[0]?.options.filter((row) => children.every(({ options }) => hasRow(options, row))) ?? [];
  };
  return commands.map((command) => {
    const inherited = commonOptionsOf(parentOf(command));
    const own = command.options.filter((row) => !hasRow(inherited, row));
    return { ...command, options: [...commonOptionsOf(command.name), ...own] };
  });
}

function exitStatusOf(name: string): string[] {
  return name in EXIT_STATUSES ? [`Exit status: ${EXIT_STATUSES[name]}.`] : [];
}

/** A subcommand as an item of its parent's list, with its own arguments and options below it. */
function itemOf(command: CommandHelp): string {
  const { name, usage, description, options, remarks } = command;
  const call = usage.replace(/^vedette \S+ /, '').replace(' [options]', '');
  const rows = [...command.arguments.filter(([term]) => term !== MEMBER_ARGUMENT), ...options];
  return [
    [`- ${code(call)}:`, sentence(description), ...remarks.map(prose), ...exitStatusOf(name)].join(' '),
    ...rows.map(([term, meaning]) => `  - ${code(term)}: ${prose(meaning)}`),
  ].join('\n');
}

/** The rows that are in none of the shared sets, and a sentence that links to the sets. */
function splitShared(rows: readonly Row[], sets: readonly OptionSet[]): { own: Row[]; references: string[] } {
  const used = sets.filter((set) => set.rows.every((row) => hasRow(rows, row)));
  const links = used.map(({ title }) => linkTo(title, title.replace(/ options$/, '')));
  return {
    own: rows.filter((row) => !used.some((set) => hasRow(set.rows, row))),
    references: links.length > 0 ? [`Shared options: ${links.join(', ')}.`] : [],
  };
}

/** The list of subcommands. Options that only one of them lacks are printed once, above it. */
function listOf(listed: readonly CommandHelp[], sets: readonly OptionSet[]): string[] {
  for (const exception of listed) {
    const [first, ...others] = listed.filter((each) => each !== exception);
    const common = first.options.filter((row) => others.every(({ options }) => hasRow(options, row)));
    if (common.length === 0) continue;
    const { own, references } = splitShared(common, sets);
    const name = code(exception.name.split(' ').at(-1)!);
    const rest = listed.map((each) => ({
      ...each,
      options: each.options.filter((row) => !hasRow(common, row)),
    }));
    return [
      [`All subcommands but ${name} also have the following options.`, ...references].join(' '),
      ...(own.length > 0 ? [optionsTable(own)] : []),
      'Subcommands:',
      rest.map(itemOf).join('\n'),
    ];
  }
  return listed.length > 0 ? ['Subcommands:', listed.map(itemOf).join('\n')] : [];
}

function sectionOf(command: CommandHelp, sets: readonly OptionSet[], listed: readonly CommandHelp[]): string {
  const { name, usage, description, options, remarks, isParent } = command;
  const rows = [...command.arguments.filter(([term]) => term !== MEMBER_ARGUMENT), ...options];
  const { own, references } = splitShared(rows, sets);
  const introduction = [
    ...(isParent ? [] : [`${code(usage)}:`]),
    sentence(description),
    ...(name in PAGES ? [`See ${PAGES[name]}.`] : []),
    ...(isParent ? ['These options apply to all its subcommands.'] : []),
    ...references,
  ];
  return [
    `${'#'.repeat(name.split(' ').length)} ${name}`,
    introduction.join(' '),
    ...(own.length > 0 ? [optionsTable(own)] : []),
    ...remarks.map((text) => (text.includes('\n  ') ? block(text) : prose(text))),
    ...exitStatusOf(name),
    ...listOf(listed, sets),
  ].join('\n\n');
}

export async function commandsPage(): Promise<string> {
  const [, ...commands] = await subcommands();
  const all = withCommonOptionsAtParents(commands);
  const shared = sharedOptionsOf(all);
  const listedIn = ({ name }: CommandHelp): CommandHelp[] =>
    LISTED_SUBCOMMANDS.includes(name) ? all.filter((each) => parentOf(each) === name) : [];
  const sections = all
    .filter((command) => !LISTED_SUBCOMMANDS.includes(parentOf(command)))
    .map((command) => sectionOf(command, shared, listedIn(command)));
  const others = Object.entries(OTHER_EXECUTABLES).map(([name, calls]) =>
    [`## ${name}`, ...calls.map((args) => block(outputOf(name, ...args))), ...exitStatusOf(name)].join(
      '\n\n',
    ),
  );
  const index = [...commands.map(({ name }) => name), ...Object.keys(OTHER_EXECUTABLES)]
    .filter((name) => name.split(' ').length <= 2)
    .map((name) => linkTo(name, name.replace('vedette ', '')));
  const [, memberMeaning] = commands
    .flatMap((each) => each.arguments)
    .find(([term]) => term === MEMBER_ARGUMENT)!;
  const variables = Object.entries(VARIABLES).map(([names, line]) => [
    names.split(' ').map(code).join(', '),
    line,
  ]);
  return `${GENERATED}

# Commands

${index.join(', ')}; ${linkTo('Environment variables', 'environment variables')}.

- The argument \`[member]\` is ${prose(memberMeaning)}.
- A duration takes a unit: \`500ms\`, \`3s\`, \`30m\`, \`6h\`, \`7d\` or \`4w\`. For a \`<time>\`, a bare number means milliseconds.
- The exit status is 0 after success and 1 after a failure, unless the command's section says more.
- Every command has \`--help\`, and every executable has \`--version\`.

${[...sections, ...others].join('\n\n')}

## Shared options

[Command-line tools](programs.md#logins) says which password takes precedence.

${shared.map(({ title, rows }) => `### ${title}\n\n${optionsTable(rows)}`).join('\n\n')}

## Environment variables

Most variables stand beside their options above. \`--exec\` [passes others](control.md#variables) to your program. These are the rest:

${table(['variable', 'meaning'], variables)}
`;
}
