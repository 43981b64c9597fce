/** Asks the operator at a terminal before a step that cannot be undone. */
import type { Terminal } from '../../base/platform/terminal.js';

export async function isConfirmed(terminal: Terminal): Promise<boolean> {
  const lines = terminal.openLines({ history: [], complete: () => [], isRemembered: () => false });
  const answer = await new Promise<string | null>((resolve) => lines.next('Type yes to continue: ', resolve));
  lines.close();
  return answer?.trim() === 'yes';
}
