/** Makes docs/reference/commands.md from the help of the executables. It names every command, flag and variable, and leaves most explanations to `--help`. */
import {
  DESCRIBED_COMMANDS,
  EXIT_STATUSES,
  NOTES,
  OTHER_EXECUTABLES,
  PAGES,
  SHARED_OPTIONS,
  VARIABLES,
} from './command-lines.ts';
import { outputOf, subcommands, type CommandHelp, type Row } from './help-texts.ts';
import { code, codeList, definitions, GENERATED } from './markdown.ts';

interface OptionSet {
  readonly title: string;
  readonly rows: readonly Row[];
}

const OWN_VARIABLE = /(?:, | ?\()env: (\w+)\)$/;
const VARIABLE = /\b(?:VEDETTE|REDISCLI)_\w+/g;
const SHORT_DEFAULT = /\bdefault: \[?"?(\w[\w.-]*)"?\]?\)/;
const MEMBER_ARGUMENT = 'member';

const anchorOf = (title: string): string => title.toLowerCase().replaceAll(' ', '-');
const linkTo = (title: string, text = title): string => `[${text}](#${anchorOf(title)})`;
const parentOf = ({ name }: CommandHelp): string => name.replace(/ \S+$/, '');
const isSameRow = (a: Row, b: Row): boolean => a[0] === b[0] && a[1] === b[1];
const unique = (names: readonly string[] | null): string[] => [...new Set(names)];

/** Marks the flags, variables and placeholders in a text of the help. */
function prose(text: string): string {
  return text.replaceAll(/`[^`]*`|(?<![\w-])(?:--[a-z][\w-]*|(?:VEDETTE|REDISCLI)_\w+|<\w+>)/g, (word) =>
    word.startsWith('`') ? word : code(word),
  );
}

function sentence(text: string): string {
  return `${prose(text[0].toUpperCase() + text.slice(1))}.`;
}

/** Each option with its variable and its meaning. */
function described(rows: readonly Row[]): string {
  return definitions(
    rows.map(([term, meaning]) => [
      [term, ...(OWN_VARIABLE.exec(meaning)?.slice(1) ?? [])].map(code).join(', '),
      prose(
        meaning
          .replace(OWN_VARIABLE, (found) => (found.startsWith(',') ? ')' : ''))
          .replace(' (choices: "yes", "no")', ''),
      ),
    ]),
  );
}

/** The options with their short defaults, and then the variables that their help names. */
function named(rows: readonly Row[], remarks: readonly string[] = []): string[] {
  const options = rows.map(([term, meaning]) => {
    const value = SHORT_DEFAULT.exec(meaning)?.[1].replace(VARIABLE, '');
    return value ? `${code(term)} (${value})` : code(term);
  });
  const variables = unique([...rows.flat(), ...remarks].join(' ').match(VARIABLE));
  return [...listing('Options', options), ...listing('Variables', variables.map(code))];
}

function listing(title: string, items: readonly string[]): string[] {
  return items.length > 0 ? [`${title}: ${items.join(', ')}.`] : [];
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

function exitStatusOf(name: string, remarks: readonly string[] = []): string[] {
  if (name in EXIT_STATUSES) return [`Exit status: ${EXIT_STATUSES[name]}.`];
  const remark = remarks.find((text) => text.startsWith('Exit status'));
  return remark === undefined ? [] : [remark.replaceAll('\n', ' ').replace(/\.?$/, '.')];
}

/** The rows that are in none of the shared sets, and a sentence that links to the sets. */
function splitShared(rows: readonly Row[], sets: readonly OptionSet[]): { own: Row[]; references: string[] } {
  const used = sets.filter((set) => set.rows.every((row) => hasRow(rows, row)));
  const links = used.map(({ title }) => linkTo(title, title.replace(/ options$/, '')));
  return {
    own: rows.filter((row) => !used.some((set) => hasRow(set.rows, row))),
    references: listing('Shared options', links),
  };
}

/** A subcommand as an item of its parent's list. */
function itemOf(
  { name, usage, description, options, remarks }: CommandHelp,
  sets: readonly OptionSet[],
): string {
  const call = usage.replace(/^vedette \S+ /, '').replace(' [options]', '');
  const { own, references } = splitShared(options, sets);
  const parts = [
    sentence(description),
    ...named(own, remarks),
    ...references,
    ...exitStatusOf(name, remarks),
  ];
  return definitions([[code(call), parts.join(' ')]]);
}

/** The list of subcommands. Options that only one of them lacks are printed once, above it. */
function listOf(listed: readonly CommandHelp[], sets: readonly OptionSet[]): string[] {
  for (const exception of listed.length > 3 ? listed : []) {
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
      [`All subcommands but ${name} also have the following.`, ...named(own), ...references].join(' '),
      rest.map((each) => itemOf(each, sets)).join('\n'),
    ];
  }
  return listed.length > 0 ? [listed.map((each) => itemOf(each, sets)).join('\n')] : [];
}

/** @param explained the options whose meaning another section gives */
function sectionOf(
  { name, usage, description, options, remarks, isParent }: CommandHelp,
  sets: readonly OptionSet[],
  explained: readonly Row[],
): string[] {
  const { own, references } = splitShared(options, sets);
  const toDescribe = DESCRIBED_COMMANDS.includes(name)
    ? own.filter(
        ([, meaning]) => !explained.some(([, other]) => other.startsWith(meaning.replace(/\)$/, ''))),
      )
    : [];
  const introduction = [
    ...(isParent || usage.endsWith('[options]') ? [] : [`${code(usage.replace(' [options]', ''))}:`]),
    sentence(description),
    ...(name in NOTES ? [NOTES[name]] : []),
    ...(name in PAGES ? [`See ${PAGES[name]}.`] : []),
    ...exitStatusOf(name, remarks),
  ];
  const toName = own.filter((row) => !toDescribe.includes(row));
  return [
    `## ${name}`,
    introduction.join(' '),
    [...named(toName, toDescribe.length > 0 ? [] : remarks), ...references].join(' '),
    described(toDescribe),
  ].filter((paragraph) => paragraph !== '');
}

/** An executable with a help of its own form. */
function executableSection(name: string, calls: readonly (readonly string[])[]): string[] {
  const help = calls.map((args) => outputOf(name, ...args)).join('\n');
  const commands = help.split('\nSubcommands:')[1]?.match(/(?<=^ {2})[a-z-]+/gm) ?? [];
  const declarations = help.replace(/^Examples:[^]*?(\n\n|$(?![^]))/m, '');
  const flags = unique(declarations.match(/(?<![\w-])(?:--[a-z][\w-]*|-[a-zA-Z23]\b)/g)).filter(
    (flag) => !['--help', '--version'].includes(flag),
  );
  const lists = [
    ...listing('Options', flags.map(code)),
    ...listing('Subcommands of `--cluster`', commands.map(code)),
    ...listing('Variables', unique(help.match(VARIABLE)).map(code)),
  ];
  const paragraphs = [`## ${name}`, [NOTES[name], ...exitStatusOf(name)].join(' '), lists.join(' ')];
  return paragraphs.filter((paragraph) => paragraph !== '');
}

export async function commandsPage(): Promise<string> {
  const [, ...commands] = await subcommands();
  const all = withCommonOptionsAtParents(commands);
  const shared = sharedOptionsOf(all);
  const serve = all.find(({ name }) => name === 'vedette serve')!;
  const childrenOf = (name: string): CommandHelp[] => all.filter((each) => parentOf(each) === name);
  const sections = childrenOf('vedette').flatMap((command) => [
    ...sectionOf(command, shared, command === serve ? [] : serve.options),
    ...listOf(childrenOf(command.name), shared),
  ]);
  const others = Object.entries(OTHER_EXECUTABLES).flatMap(([name, calls]) => executableSection(name, calls));
  const [, memberMeaning] = commands
    .flatMap((each) => each.arguments)
    .find(([term]) => term === MEMBER_ARGUMENT)!;
  return `${GENERATED}

# Commands

This page names every command, flag and variable, with short defaults in parentheses. \`--help\` explains each flag, and every executable has \`--version\`.

- The argument \`[member]\` is ${prose(memberMeaning)}. A URL begins with \`redis://\`, or \`rediss://\` for TLS.
- A duration takes a unit: \`500ms\`, \`3s\`, \`30m\`, \`6h\`, \`7d\` or \`4w\`. For a \`<time>\`, a bare number means milliseconds.
- The exit status is 0 after success and 1 after a failure, unless the command's section says more.
- The options of a command apply to all its subcommands.

${[...sections, ...others].join('\n\n')}

## Shared options

${shared.map(({ title, rows }) => `### ${title}\n\n${named(rows).join(' ').replace('Options: ', '')}`).join('\n\n')}

## Logins

Prefer a file or a variable for a password, because other users can see a command line. The first of these applies: \`--password-file\`, \`--password\`, a URL's password, \`VEDETTE_PASSWORD_FILE\`, \`REDISCLI_AUTH\`, \`VEDETTE_PASSWORD\`.
\`proxy\` and \`group\` prefer \`VEDETTE_PASSWORD\` to \`REDISCLI_AUTH\`, and \`serve\` ignores the latter. Sentinels get the servers' credentials unless they have their own.
Password files and certificates are reloaded when they change.

## Environment variables

Most variables stand beside their options above, and \`--exec\` [passes others](library.md#variables) to your program. These are the rest:

${definitions(Object.entries(VARIABLES).map(([names, line]) => [codeList(names), line]))}
`;
}
