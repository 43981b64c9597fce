/** Gives a group the users and settings of a backup. They arrive as commands at one master, whose member passes them on to all. */
import { REVISION_SECTION } from '../../../instance/administration/acl-and-config-origins.js';
import type { Hashing } from '../../../base/platform/platform.js';
import { BackupError } from '../errors.js';
import type { Access } from '../format/types.js';
import { readGroupAccess } from '../taking/acl-and-config-reader.js';
import type { SourceConnections, Args } from '../taking/source-connections.js';
import { differences, safeChanges, type AccessChange, type AccessReport } from './acl-and-config-plan.js';
import type { Dataset } from './dataset.js';
import { unfit } from './errors.js';
import { unavailable, type Master } from './target-masters.js';
import type { RestoreObserver, RestoreRequest } from './request.js';
import { itemsOf, type TargetLink } from './target-link.js';

const SUBJECT = 'the users and settings';

/**
 * The users and settings to restore; null if the restore continues without them, because their loss must not cost the data.
 * @throws RestoreError, BackupError
 */
export async function wantedAccess(
  { readAccess }: Dataset,
  { access, pattern }: RestoreRequest,
  observer: RestoreObserver,
): Promise<Access | null> {
  if (access === 'skip' || pattern !== null) return null;
  if (readAccess === undefined)
    return access === 'replace' ? unfit('this backup has no users and settings') : null;
  try {
    return await readAccess();
  } catch (error) {
    if (
      access === 'replace' ||
      !(error instanceof BackupError) ||
      !['MISSING', 'DAMAGED'].includes(error.code)
    )
      throw error;
    observer.onWarning(
      `${error.message} So ${SUBJECT} of this restore point are not restored. Each snapshot has those of its own time.`,
    );
    return null;
  }
}

/** The methods throw RestoreError. */
export class AclAndConfigRestore {
  report: AccessReport = { made: [], left: [] };
  private hasSent = false;

  constructor(
    private readonly servers: SourceConnections,
    private readonly hash: Hashing,
    private readonly backup: Access,
    private readonly request: RestoreRequest,
  ) {}

  /** Builds the report, and changes nothing. */
  async check({ link, address }: Master): Promise<void> {
    const { servers, hash, backup, request } = this;
    const isRequested = request.access === 'replace';
    const target = (await link.info(REVISION_SECTION)).has(REVISION_SECTION)
      ? await readGroupAccess(servers, hash, address).catch(unavailable)
      : 'the target is not a `vedette serve` group that accepts them';
    if (typeof target === 'string') {
      const users = backup.users.filter(({ name, isFromFile }) => name === 'default' && isFromFile);
      this.report = {
        made: [],
        left: [{ changes: differences(hash, backup, { users, settings: [] }), reason: target }],
      };
    } else {
      const all = differences(hash, backup, target);
      const { made, left } = isRequested
        ? { made: all, left: [] }
        : safeChanges(all, target, request.replaces);
      const refused = await refusals(link, made);
      const lost = new Set(refused.flatMap(({ changes }) => changes));
      this.report = { made: made.filter((change) => !lost.has(change)), left: [...left, ...refused] };
    }
    if (isRequested && this.report.left.length > 0)
      unfit(`${SUBJECT} cannot be replaced: ${this.report.left[0].reason}`);
  }

  /**
   * Plans again and applies the changes, because the group may have changed while the data were sent. After a failover those changes may be
   * this restore's own.
   */
  async write(master: Master): Promise<void> {
    if (!this.hasSent) await this.check(master);
    this.hasSent = true;
    await commit(
      master.link,
      this.report.made.filter((change) => !this.isCurrentUser(change)),
    );
  }

  /** The user of this restore is updated last, because the update may remove permissions that the restore needs. */
  writeCurrentUser({ link }: Master): Promise<void> {
    return commit(
      link,
      this.report.made.filter((change) => this.isCurrentUser(change)),
    );
  }

  private isCurrentUser({ kind, name }: AccessChange): boolean {
    return kind !== 'setting' && name === (this.servers.credentials.username ?? 'default');
  }
}

/** The settings share one command, because the server validates some of them together. */
function commandsOf(changes: readonly AccessChange[]): { changes: AccessChange[]; args: Args }[] {
  const settings = changes.filter(({ kind }) => kind === 'setting');
  const users = changes
    .filter(({ kind }) => kind !== 'setting')
    .map((change) => ({
      changes: [change],
      args: ['ACL', change.kind === 'user' ? 'SETUSER' : 'DELUSER', change.name, ...change.args],
    }));
  if (settings.length === 0) return users;
  return [
    ...users,
    {
      changes: settings,
      args: ['CONFIG', 'SET', ...settings.flatMap(({ name, args }) => [name, ...args])],
    },
  ];
}

/** A server checks permissions and the group's rules when it queues a command. */
async function refusals(link: TargetLink, changes: readonly AccessChange[]): Promise<AccessReport['left']> {
  if (changes.length === 0) return [];
  const reasonOf = (text: string): string => {
    const error = link.refusal(text, 'them');
    if (error.code === 'UNAVAILABLE') throw error;
    return error.message;
  };
  // Outside a transaction these commands only reveal whether the user may run them.
  for (const reply of await link.requestAll([['DISCARD'], ['EXEC']]))
    if (reply.type === 'error' && !reply.text.includes('without MULTI'))
      return [{ changes, reason: reasonOf(reply.text) }];
  const begun = await link.request(['MULTI']);
  if (begun.type === 'error') return [{ changes, reason: reasonOf(begun.text) }];
  const commands = commandsOf(changes);
  const replies = await link.requestAll(commands.map(({ args }) => args));
  await link.call('DISCARD');
  return replies.flatMap((reply, at) =>
    reply.type === 'error' ? { changes: commands[at].changes, reason: reasonOf(reply.text) } : [],
  );
}

/** A transaction is one change of the group, so an interruption leaves all or nothing. */
async function commit(link: TargetLink, changes: readonly AccessChange[]): Promise<void> {
  if (changes.length === 0) return;
  await link.call('MULTI');
  const replies = await link.requestAll([...commandsOf(changes).map(({ args }) => args), ['EXEC']]);
  for (const reply of [...replies, ...itemsOf(replies.at(-1))])
    if (reply.type === 'error') throw link.refusal(reply.text, SUBJECT);
}
