/** `npm run bench -- NAME [OPTIONS]` runs test/bench/NAME.mjs. The comment at the top of that file is its help. */
import { readdirSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

const DIRECTORY = new URL('../test/bench/', import.meta.url);
/** Options without a name go to this benchmark. */
const DEFAULT_NAME = 'requests';

const names = readdirSync(DIRECTORY)
  .flatMap((file) => /^(.+)\.mjs$/.exec(file)?.[1] ?? [])
  .sort();
const urlOf = (name: string): URL => new URL(`${name}.mjs`, DIRECTORY);
const isHelp = (word: string): boolean => word === '--help' || word === '-h';

function helpOf(name: string): string {
  const comment = /\/\*\*([^]*?)\*\//.exec(readFileSync(urlOf(name), 'utf8'))?.[1] ?? '';
  return comment.replace(/^ \* ?/gm, '').trim();
}

function listing(): string {
  const width = names.reduce((longest, { length }) => Math.max(longest, length), 0);
  const summaryOf = (name: string): string =>
    helpOf(name)
      .split(/[.:](?:\s|$)/)[0]
      .replace(/\s+/g, ' ');
  const rows = names.map((name) => `  ${name.padEnd(width)}  ${summaryOf(name)}`);
  return ['Usage: npm run bench -- NAME [OPTIONS | --help]', '', ...rows].join('\n');
}

const [first = '--list', ...rest] = process.argv.slice(2);
const [name, options] = first.startsWith('-') ? [DEFAULT_NAME, [first, ...rest]] : [first, rest];
if (first === '--list' || isHelp(first)) {
  console.log(listing());
} else if (!names.includes(name)) {
  console.error(`Unknown benchmark "${name}".\n${listing()}`);
  process.exitCode = 2;
} else if (options.some(isHelp)) {
  console.log(helpOf(name));
} else {
  process.argv = [process.argv[0], fileURLToPath(urlOf(name)), ...options];
  await import(urlOf(name).href);
}
