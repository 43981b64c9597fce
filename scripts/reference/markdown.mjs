/** The Markdown that the generated pages share. */

export const GENERATED = '<!-- `npm run docs` writes this page from the source and scripts/reference/. -->';

export function code(text) {
  return `\`${text}\``;
}

export function table(titles, rows) {
  const row = (cells) => `| ${cells.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |`;
  return [row(titles), `${'|---'.repeat(titles.length)}|`, ...rows.map(row)].join('\n');
}
