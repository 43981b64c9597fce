/** The template of the process title: `{title} {listen-addr} {server-mode}`. `{{` stands for a brace. */

export type TitleVariable =
  'title' | 'listen-addr' | 'server-mode' | 'config-file' | 'port' | 'tls-port' | 'unixsocket';

const VARIABLES: ReadonlySet<string> = new Set<TitleVariable>([
  'title',
  'listen-addr',
  'server-mode',
  'config-file',
  'port',
  'tls-port',
  'unixsocket',
]);

function isTitleVariable(name: string): name is TitleVariable {
  return VARIABLES.has(name);
}

/** Returns the title without surrounding spaces, or null if the template is malformed or has an unknown variable. */
export function expandTitleTemplate(
  template: string,
  valueOf: (variable: TitleVariable) => string,
): string | null {
  let title = '';
  let at = 0;
  for (;;) {
    const brace = template.indexOf('{', at);
    if (brace < 0) return (title + template.slice(at)).replace(/^ +| +$/g, '');
    title += template.slice(at, brace);
    if (template[brace + 1] === '{') {
      title += '{';
      at = brace + 2;
      continue;
    }
    const end = template.indexOf('}', brace);
    const name = end < 0 ? '' : template.slice(brace + 1, end);
    if (!isTitleVariable(name)) return null;
    title += valueOf(name);
    at = end + 1;
  }
}

/** A substitute for values that are not known yet. Only two of the variables can be empty. */
function placeholder(variable: TitleVariable): string {
  return variable === 'title' || variable === 'server-mode' ? '' : '-';
}

/** Checks `proc-title-template`: it must be well-formed, and its result must never be empty. */
export function checkTitleTemplate(template: string): string | null {
  const title = expandTitleTemplate(template, placeholder);
  return title === null || title === '' ? 'template format is invalid or contains unknown variables' : null;
}
