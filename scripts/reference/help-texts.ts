/** Reads the help of all executables, so that the manual says what `--help` says. Needs the build. */
import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { runVedette } from '#built/apps/vedette/program.js';
import { createNodeTerminal } from '#built/base/platform/node/terminal.js';
import { VirtualWorld } from '#built/base/platform/virtual/index.js';

const HELP_FLAG = /--help$/;

/** A term and its meaning. */
export type Row = readonly [term: string, meaning: string];

interface Help {
  usage: string;
  description: string;
  arguments: readonly Row[];
  options: readonly Row[];
  remarks: string[];
}

export interface CommandHelp extends Readonly<Help> {
  readonly name: string;
  readonly isParent: boolean;
}

/** `vedette` and its subcommands, each parent before its children. */
export async function subcommands(path: readonly string[] = []): Promise<CommandHelp[]> {
  let text = '';
  const write = (bytes: string): void => void (text += bytes);
  const platform = new VirtualWorld({ seed: 1 }).createProcess('help');
  await runVedette(
    platform,
    Object.assign(createNodeTerminal(), { isOutputTerminal: false, write, writeError: write }),
    [...path, '--help'],
  );
  const { children, ...command } = parseHelp(text);
  const descendants = await Promise.all(children.map((name) => subcommands([...path, name])));
  return [
    { name: ['vedette', ...path].join(' '), isParent: children.length > 0, ...command },
    ...descendants.flat(),
  ];
}

/** Commander prints paragraphs: the usage, the description, lists under a heading, and the command's own remarks. */
function parseHelp(text: string): Help & { children: string[] } {
  const [usage, description, ...paragraphs] = text.slice(text.indexOf('Usage: ')).trim().split('\n\n');
  const help: Help & { children: string[] } = {
    usage: usage.replace('Usage: ', ''),
    description: description.replaceAll('\n', ' '),
    arguments: [],
    options: [],
    children: [],
    remarks: [],
  };
  for (const paragraph of paragraphs) {
    const [heading, ...lines] = paragraph.replaceAll(/\n {5,}/g, '  ').split('\n');
    const rows = lines
      .map((line) => line.trim().split(/ {2,}/))
      .map(([term, ...words]): Row => [term, words.join(' ')]);
    if (/^Commands\b.*:$/.test(heading))
      help.children = help.children.concat(
        rows.map(([term]) => term.split(' ')[0]).filter((name) => name !== 'help'),
      );
    else if (heading === 'Arguments:') help.arguments = rows.filter(([, meaning]) => meaning !== '');
    else if (rows.length > 0 && rows.every(([term]) => term.startsWith('-')))
      help.options = help.options.concat(rows.filter(([term]) => !HELP_FLAG.test(term)));
    else help.remarks.push(paragraph);
  }
  return help;
}

/** What another executable prints for these arguments. */
export function outputOf(executable: string, ...args: string[]): string {
  const path = fileURLToPath(new URL(`../../bin/${executable}`, import.meta.url));
  const { stdout, stderr, error } = spawnSync(process.execPath, [path, ...args], { encoding: 'utf8' });
  if (error !== undefined) throw error;
  return (stdout + stderr).replaceAll(/ +$/gm, '').trim();
}
