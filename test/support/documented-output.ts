/** Compares the output that a page shows with that of a real run. */
import { codeBlocks, textOf } from './documentation.js';

/** Times, sizes, ids and the choice among the members differ from run to run, and so do the path of the program and the place where a line breaks. */
function normalize(text: string): string {
  return text
    .replaceAll(/\b[0-9a-f]{40}\b/g, 'ID')
    .replaceAll(/\$ \S+\/vedette /g, '$ vedette ')
    .replaceAll(/\d\d [A-Z][a-z]{2} \d{4}/g, 'DATE')
    .replaceAll(/\b\w\.example\b(:\d+)?|\b\d+(\.\d+){3}(:\d+)?/g, 'MEMBER')
    .replaceAll(/ \(or [^)]*\)| and \d+ more/g, '')
    .replaceAll(/\d+(\.\d+)*( (B|kB|MB)\b| m?s\b)?/g, '0')
    .replaceAll(/\s+/g, ' ')
    .trim();
}

/** The lines of a shown output that the real one lacks. `...` stands for further lines. A line counts as often as it is shown. */
export function missingLines(shown: string, real: string): string[] {
  // A line and its continuations are one text, because the real one may break elsewhere.
  const indent = /^ */.exec(shown)![0];
  const lines = shown
    .replaceAll(new RegExp(`\\n${indent}  (?=[^\\s$+])`, 'g'), ' ')
    .split('\n')
    .filter((line) => !['', '...'].includes(line.trim()));
  let rest = ` ${normalize(real)} `;
  return lines.filter((line) => {
    const wanted = ` ${normalize(line)} `;
    const isFound = rest.includes(wanted);
    rest = rest.replace(wanted, ' \n ');
    return !isFound;
  });
}

export interface ShownCommands {
  readonly name: string | null;
  readonly commands: string;
  /** The text block that directly follows the commands; empty without one. */
  readonly output: string;
}

export function shownCommands(page: string): ShownCommands[] {
  const [blocks, text] = [codeBlocks(page), textOf(page)];
  return blocks.flatMap(({ language, name, text: commands }, index) => {
    if (language !== 'sh') return [];
    const next = blocks.at(index + 1);
    const indent = /^ */.exec(commands)![0];
    const isOutput = text.includes(`${commands}${indent}\`\`\`\n\n${indent}\`\`\`text\n${next?.text}`);
    return [{ name, commands, output: isOutput ? next!.text : '' }];
  });
}

/** The output that a page shows in the block with this name, or below the commands with this name. */
export function outputOf(page: string, name: string): string {
  const block = codeBlocks(page).find((each) => each.name === name && each.language === 'text');
  const output = block?.text ?? shownCommands(page).find((each) => each.name === name)?.output ?? '';
  if (output === '') throw new Error(`${page} shows no output for ${name}`);
  return output;
}
