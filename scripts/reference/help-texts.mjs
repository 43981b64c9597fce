/** Reads the help of all executables, so that the manual says what `--help` says. Needs the build. */
import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { runVedette } from '../../dist/apps/vedette/program.js';
import { VirtualWorld } from '../../dist/base/platform/virtual/index.js';

const HELP_FLAG = /--help$/;

/** `vedette` and its subcommands, each parent before its children. */
export async function subcommands(path = []) {
  let text = '';
  const write = (bytes) => void (text += bytes);
  const platform = new VirtualWorld({ seed: 1 }).createProcess('help');
  await runVedette(platform, { write, writeError: write }, [...path, '--help']);
  const { children, ...command } = parseHelp(text);
  const descendants = await Promise.all(children.map((name) => subcommands([...path, name])));
  return [
    { name: ['vedette', ...path].join(' '), isParent: children.length > 0, ...command },
    ...descendants.flat(),
  ];
}

/** Commander prints paragraphs: the usage, the description, lists under a heading, and the command's own remarks. */
function parseHelp(text) {
  const [usage, description, ...paragraphs] = text.slice(text.indexOf('Usage: ')).trim().split('\n\n');
  const help = {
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
      .map(([term, ...words]) => [term, words.join(' ')]);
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
export function outputOf(executable, ...args) {
  const path = fileURLToPath(new URL(`../../bin/${executable}`, import.meta.url));
  const { stdout, stderr, error } = spawnSync(process.execPath, [path, ...args], { encoding: 'utf8' });
  if (error !== undefined) throw error;
  return (stdout + stderr).replaceAll(/ +$/gm, '').trim();
}
