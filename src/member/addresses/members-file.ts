/** `--members-file`: the list of a cluster, which may change while its members run. */
import { watchFiles, type ChangeLog } from '../../client/credential-file-watcher.js';
import type { Disk } from '../../base/platform/platform.js';
import { isSystemError, systemErrorText } from '../../base/platform/system-errors.js';
import { ServeError } from '../model/errors.js';
import { checkedList, parseMemberNames, type MemberList, type MemberName } from '../model/member-list.js';

export function readMembersFile(
  disk: Disk,
  path: string,
  defaultPort?: number,
  shardCount?: number,
): MemberList {
  try {
    return checkedList(
      parseMemberNames(disk.readFileSync(path).toString(), defaultPort),
      [],
      true,
      shardCount,
    );
  } catch (error) {
    if (error instanceof ServeError) throw new ServeError('BAD_LIST', `${path}: ${error.message}`);
    if (isSystemError(error)) throw new ServeError('BAD_LIST', `${path}: ${systemErrorText(error)}`);
    throw error;
  }
}

/**
 * Returns a function that gives the current member list. A member that is removed from the file keeps its previous list, because the other
 * members decide when it may leave (decisions/member-removal.ts).
 * @param startList the list with which the member has started
 */
export function watchMembersFile(
  disk: Disk,
  log: ChangeLog,
  path: string,
  self: MemberName,
  startList: MemberList,
  defaultPort?: number,
): () => MemberList {
  const read = (): MemberList => {
    const list = readMembersFile(disk, path, defaultPort, startList.shardCount);
    if (list.names.includes(self)) return list;
    throw new ServeError('BAD_LIST', `${path} does not list this member, ${self}`);
  };
  return watchFiles(disk, log, {
    paths: [path],
    name: 'list of members',
    read,
    former: startList,
    unusable: ServeError,
  });
}
