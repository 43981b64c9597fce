/** Renders a report as Markdown, for the summary of a CI job. Pure. */
import { STATUS_LABELS, type Remark, type Report } from './report.js';

const ICONS = { pass: '✅ ', fail: '❌ ', measured: '', skipped: '➖ ', unmeasured: '⚠️ ' } as const;

export function renderMarkdown(report: Report): string {
  const { title, verdict, warnings, topologies, rows, caption, causes, notes, setup } = report;
  const line = (cells: readonly string[]): string => `| ${cells.join(' | ')} |`;
  const table = [
    line(['fault', ...topologies.map(escape)]),
    `|${'---|'.repeat(topologies.length + 1)}`,
    ...rows.map(({ fault, description, cells }) =>
      line([
        `\`${fault}\`: ${description}`,
        ...cells.map(
          ({ status, summary }) =>
            ICONS[status] + [STATUS_LABELS[status], summary].filter((part) => part !== '').join(': '),
        ),
      ]),
    ),
  ];
  const blocks = [
    `# ${title}`,
    ...verdict.split('\n').flatMap((text) => (text === '' ? [] : `**${escape(text)}**`)),
    ...warnings.map((warning) => `> ${escape(warning)}`),
    table.join('\n'),
    ...(notes.length === 0 ? [] : [listOf(notes)]),
    caption,
    ...causes.flatMap(({ title: heading, occurrences, remedies, output }) => [
      `## ${heading}`,
      listOf(occurrences),
      ...(output === '' ? [] : ['Its last output:', codeBlock(output)]),
      ...(remedies.length === 0
        ? []
        : ['What to change:', remedies.map((remedy) => `- ${remedy}`).join('\n')]),
    ]),
    '## How it was measured',
    ...setup.flatMap(({ label, lines, isCode }) => [
      `**${label}**`,
      isCode ? codeBlock(lines.join('\n')) : lines.map((text) => `- ${escape(text)}`).join('\n'),
    ]),
  ];
  return `${blocks.join('\n\n')}\n`;
}

function listOf(remarks: readonly Remark[]): string {
  return remarks
    .map(({ where, text }) => `- **${escape(where)}:** ${escape(text).replaceAll('\n', '<br>')}`)
    .join('\n');
}

/** Wraps text in a code fence that is longer than any fence in the text. */
function codeBlock(text: string): string {
  let fence = '```';
  while (text.includes(fence)) fence += '`';
  return `${fence}text\n${text}\n${fence}`;
}

function escape(text: string): string {
  return text.replace(/[\\`*_[\]<>|#~&]/g, '\\$&');
}
