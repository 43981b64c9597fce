/** Distinguishes the writes in a replication stream from its other commands. Pure. */
import type { Request } from '../../../base/resp/request.js';

const WITHOUT_DATA = ['ping', 'replconf', 'publish', 'spublish'];

/** `framing` is MULTI or EXEC: the writes need it, but it changes nothing by itself. */
export function kindOfCommand(request: Request): 'write' | 'select' | 'framing' | 'other' {
  if (request.isWord(0, 'select')) return 'select';
  if (request.isWord(0, 'multi') || request.isWord(0, 'exec')) return 'framing';
  return WITHOUT_DATA.some((name) => request.isWord(0, name)) ? 'other' : 'write';
}
