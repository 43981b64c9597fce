/** Help on commands: the texts of `help`, and hints and completions for the line at the prompt. */
import { VEDETTE_VERSION } from '../../../base/config/version.js';
import { isWord, splitArgs, toLowerAscii } from '../../../base/resp/ascii.js';
import { sortedByName, type CommandDocs } from './command-docs.js';
import { argumentHint } from './hint.js';

export const GENERAL_HELP = `vedette-cli ${VEDETTE_VERSION}
To get help about Redis commands type:
      "help @<group>" to get a list of commands in <group>
      "help <command>" for help on <command>
      "help <tab>" to get a list of possible help topics
      "quit" to exit

To set vedette-cli preferences:
      ":set hints" enable online hints
      ":set nohints" disable online hints
Set your preferences in ~/.redisclirc
`;

export class CommandHelp {
  private readonly commands: readonly CommandDocs[];
  private readonly groups: readonly string[];

  constructor(commands: readonly CommandDocs[]) {
    this.commands = sortedByName(commands);
    this.groups = [...new Set(commands.map(({ group }) => `@${group}`))].sort();
  }

  /** The help text for all commands that begin with these words, or for a `@group`. */
  text(words: readonly string[]): string {
    const [first = ''] = words;
    const isGroup = first.startsWith('@');
    const wanted = this.commands.filter((command) =>
      isGroup
        ? isWord(first.slice(1), toLowerAscii(command.group))
        : words.length <= command.words.length && beginsWith(command.words, words),
    );
    return `${wanted.map((command) => describe(command, !isGroup)).join('')}\r\n`;
  }

  /** The arguments that can follow the line; null when the line does not begin with a command. */
  hint(line: string): string | null {
    const words = splitArgs(line);
    if (words === null) return null;
    // The last word is complete only when a space follows it.
    const known = /[ \t\n\v\f\r]$/.test(line) ? words : words.slice(0, -1);
    const command = this.commands
      .filter((candidate) => beginsWith(known, candidate.words))
      .reduce<CommandDocs | null>(
        (longest, next) => (next.words.length > (longest?.words.length ?? 0) ? next : longest),
        null,
      );
    if (command === null) return null;
    return command.args === null ? '' : argumentHint(command.args, known.slice(command.words.length));
  }

  completions(line: string): string[] {
    const isHelpRequest = toLowerAscii(line).startsWith('help ');
    const helpStart = isHelpRequest ? /^.{5}[ \t]*/.exec(line)![0] : '';
    const begun = toLowerAscii(line.slice(helpStart.length));
    // `@` sorts before every letter.
    const topics = [...(isHelpRequest ? this.groups : []), ...this.commands.map(({ name }) => name)];
    return topics.filter((topic) => toLowerAscii(topic).startsWith(begun)).map((topic) => helpStart + topic);
  }
}

function beginsWith(words: readonly string[], start: readonly string[]): boolean {
  return start.length <= words.length && start.every((word, i) => isWord(words[i]!, toLowerAscii(word)));
}

function describe({ name, args, summary, since, group }: CommandDocs, showsGroup: boolean): string {
  const lines = [
    `\r\n  \x1b[1m${name}\x1b[0m \x1b[90m${argumentHint(args ?? [], [])}\x1b[0m`,
    `  \x1b[33msummary:\x1b[0m ${summary}`,
    `  \x1b[33msince:\x1b[0m ${since}`,
    ...(showsGroup ? [`  \x1b[33mgroup:\x1b[0m ${group}`] : []),
  ];
  return lines.map((line) => `${line}\r\n`).join('');
}
