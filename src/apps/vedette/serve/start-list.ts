/**
 * Chooses the list with which a member starts. A member with shards takes its saved list if the given one lacks it, or if `--members-file`
 * is invalid, because a running member keeps its list too. Otherwise a leaving shard could not restart while it still owns slots.
 */
import type { Logger } from '../../../base/log/logger.js';
import type { Platform } from '../../../base/platform/platform.js';
import { savedState } from '../../../member/directory/member-directory.js';
import { ServeError } from '../../../member/model/errors.js';
import { checkedList, type MemberList } from '../../../member/model/member-list.js';
import { findLocalIdentity, type LocalIdentity } from './local-identity.js';
import type { ServeFlags } from './serve-flags.js';
import { listOf } from './settings-from-flags.js';

export interface StartList extends LocalIdentity {
  readonly list: MemberList;
}

/** @throws ServeError */
export async function findStartList(platform: Platform, flags: ServeFlags, log: Logger): Promise<StartList> {
  const startWith = async (list: MemberList): Promise<StartList | ServeError> => {
    try {
      return { list, ...(await findLocalIdentity(platform, flags, list, log)) };
    } catch (error) {
      return badList(error);
    }
  };
  const given = givenList(platform, flags);
  const start = given instanceof ServeError ? given : await startWith(given);
  if (!(start instanceof ServeError)) return start;
  const hasShards = flags.cluster === true || flags.shards !== undefined;
  const saved = savedState(platform.disk, flags.dir);
  if (!hasShards || saved?.names === undefined || saved.hasLeft === true) throw start;
  const former = await startWith(checkedList(saved.names, [], true, flags.shards));
  if (former instanceof ServeError || former.self !== saved.name) throw start;
  log.warning(`Starting with the former list of members: ${start.message}`);
  return former;
}

/** Returns the error for an invalid members file. A wrong flag and a missing file are mistakes in the command line, and are thrown. */
function givenList(platform: Platform, flags: ServeFlags): MemberList | ServeError {
  try {
    return listOf(platform, flags);
  } catch (error) {
    if (flags.membersFile === undefined || platform.disk.statusSync(flags.membersFile) === null) throw error;
    return badList(error);
  }
}

function badList(error: unknown): ServeError {
  if (error instanceof ServeError && error.code === 'BAD_LIST') return error;
  throw error;
}
