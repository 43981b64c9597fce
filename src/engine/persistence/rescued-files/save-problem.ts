/** Why data are not in a rescued file. A full disk differs from other errors, because only it excuses a routine file (kinds.ts). */
import { isDiskFull, systemErrorText } from '../../../base/platform/system-errors.js';

export interface SaveProblem {
  readonly text: string;
  readonly isDiskFull: boolean;
}

/** There is no path if there was nothing to save. */
export type Written = (problem: SaveProblem | null, path?: string) => void;

export function problemOf(cause: Error | string | null): SaveProblem | null {
  return cause === null ? null : { text: systemErrorText(cause), isDiskFull: isDiskFull(cause) };
}
