/** Finds the user's files: in the home directory, or at the path in an environment variable. */
import type { Processes } from '../../base/platform/platform.js';

/** Like an empty path, this path means "no file". */
const NO_FILE = '/dev/null';

/** @returns null when no file is to be used */
export function dotFilePath(
  { environment }: Pick<Processes, 'environment'>,
  variable: string,
  name: string,
): string | null {
  const named = environment[variable];
  if (named !== undefined) return named === '' || named === NO_FILE ? null : named;
  // Windows sets USERPROFILE instead of HOME.
  const home = environment.HOME ?? environment.USERPROFILE;
  return home === undefined ? null : `${home}/${name}`;
}
