/** The Markdown that the generated pages share. */

export const GENERATED = '<!-- `npm run docs` writes this page from the source and scripts/reference/. -->';

export function code(text: string): string {
  return `\`${text}\``;
}

export function table(titles: readonly string[], rows: readonly (readonly string[])[]): string {
  const row = (cells: readonly string[]): string =>
    `| ${cells.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |`;
  return [row(titles), `${'|---'.repeat(titles.length)}|`, ...rows.map(row)].join('\n');
}

/** A list of terms with their meanings. */
export function definitions(rows: readonly (readonly [term: string, meaning: string])[]): string {
  return rows.map(([term, meaning]) => `- ${term}: ${meaning}`).join('\n');
}

/** @param names separated by spaces */
export function codeList(names: string): string {
  return names.split(' ').map(code).join(', ');
}
