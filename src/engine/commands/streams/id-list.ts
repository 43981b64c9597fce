/** The option `IDS n id…` of XDELEX, XACKDEL and XNACK. */
import type { Request } from '../../../base/resp/request.js';
import type { Client } from '../../server/clients/client.js';
import { refuse } from './ids.js';

export const IDS_SYNTAX = 'IDS=ids{numids:integer id...}';

/** The commands differ in their errors: for a count that is not positive, and for too few ids. */
export type IdListErrors = readonly [badCount: string, tooFew: string];

/** The arguments with the ids of the running command; `from` is 0 until they are read. */
export const idList = { from: 0, to: 0 };

export function isIdList(request: Request, index: number): boolean {
  return index + 1 < request.count && request.isWord(index, 'ids');
}

/** Reads the count after IDS. Returns false after an error reply. */
export function readIdList(client: Client, request: Request, index: number, errors: IdListErrors): boolean {
  const count = request.integer(index + 1);
  if (!(count > 0)) return refuse(client, errors[0]);
  if (index + 2 + count > request.count) return refuse(client, errors[1]);
  idList.from = index + 2;
  idList.to = idList.from + count;
  return true;
}
