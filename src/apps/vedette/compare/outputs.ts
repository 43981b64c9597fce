/** The files that a comparison writes. */
import type { Platform } from '../../../base/platform/platform.js';
import { LabError } from '../../topologies/errors.js';
import type { OutputPrinter } from '../output-printer.js';
import { renderHtml } from './report/html.js';
import { renderJunit } from './report/junit.js';
import { renderMarkdown } from './report/markdown.js';
import type { Report } from './report/report.js';
import { resultsFileOf } from './results-file.js';

const OUTPUTS = {
  json: [
    'Results',
    (_, { results, verdict, warnings, limits, exitStatus, cells }) =>
      `${JSON.stringify({ ...resultsFileOf(results), scorecard: { verdict, warnings, limits, exitStatus, cells } }, null, 1)}\n`,
  ],
  out: ['Report', renderHtml],
  markdown: ['Markdown', (_, report) => renderMarkdown(report)],
  junit: ['JUnit', (_, report) => renderJunit(report)],
} as const satisfies Record<
  string,
  readonly [label: string, render: (platform: Platform, report: Report) => string]
>;

/** The paths by the names of their options. */
export type Outputs = { readonly [Name in keyof typeof OUTPUTS]?: string };

/**
 * Checks the files before the trials, which take minutes.
 * @param inputs the paths of the files that the command reads
 * @throws LabError NOT_WRITABLE
 */
export function requireWritable({ disk }: Platform, outputs: Outputs, inputs: readonly string[]): void {
  // A link, or another spelling of a path, leads to the same file.
  const identityOf = (path: string): string => {
    const [file, directory] = [disk.identitySync(path), disk.identitySync(disk.absolutePath(`${path}/..`))];
    return JSON.stringify(file ?? [directory, disk.absolutePath(path).split(/[\\/]/).at(-1)]);
  };
  const usedPaths = new Map(inputs.map((path) => [identityOf(path), 'which this command reads']));
  for (const [name, path] of pathsOf(outputs)) {
    const refuse = (reason: string): never => {
      throw new LabError('NOT_WRITABLE', `--${name} ${path} cannot be written: ${reason}`);
    };
    const directory = disk.absolutePath(`${path}/..`);
    if (disk.statusSync(directory)?.isDirectory !== true) refuse(`there is no directory ${directory}`);
    const status = disk.statusSync(path);
    if (status?.isDirectory === true || /(^|[\\/])$/.test(path)) refuse('it is a directory. Name a file');
    if (!disk.isWritableSync(status === null ? directory : path)) refuse('permission denied');
    // A device such as /dev/null may receive several outputs.
    if (status?.isFile === false) continue;
    const other = usedPaths.get(identityOf(path));
    if (other !== undefined) refuse(`it is a file ${other}`);
    usedPaths.set(identityOf(path), `that --${name} writes`);
  }
}

export function writeOutputs(
  platform: Platform,
  screen: OutputPrinter,
  outputs: Outputs,
  report: Report,
): void {
  for (const [name, path] of pathsOf(outputs)) {
    const [label, render] = OUTPUTS[name];
    platform.disk.writeFileSync(path, Buffer.from(render(platform, report)));
    screen.line(`${label}: ${path}`);
  }
}

function pathsOf(outputs: Outputs): (readonly [keyof Outputs, string])[] {
  return (Object.keys(OUTPUTS) as (keyof Outputs)[]).flatMap((name) => {
    const path = outputs[name];
    return path === undefined ? [] : [[name, path] as const];
  });
}
