/**
 * Keeps clients away from the keys of a restore until it is complete, by a mark at each master. Redis and Valkey have no such
 * mark, so a restore into them needs the operator's consent. Their ACL is no substitute, because it is not replicated, may not outlast a
 * restart, and cannot deny only the keys of a pattern or a slot.
 *
 * The marks end in two steps, because a restore that is repeated must not overwrite a shard that serves again: all marks become
 * complete before the first one is removed.
 */
import type { Platform } from '../../../base/platform/platform.js';
import {
  covers,
  formatMarks,
  isEntireDataset,
  RESTORE_COMMAND,
  type RestoreMark,
} from '../../../instance/migration/incomplete-restore-markers.js';
import { listedReplicas } from '../../../client/printable-text.js';
import { RestoreError } from './errors.js';
import type { Master, TargetMasters } from './target-masters.js';
import { waitForReplicas } from './replica-wait.js';
import type { RestoreRequest } from './request.js';
import { textOf } from './target-link.js';

const RELEASE_WAIT_MS = 1000;

export class TargetAccessGuard {
  /** Whether clients are refused now, as far as this process knows. */
  isActive = false;
  /** The data are complete, and only the marks are left to remove. */
  isComplete = false;
  private hasBegun = false;
  private before = new Map<Master, readonly RestoreMark[]>();

  constructor(
    private readonly platform: Platform,
    private readonly request: RestoreRequest,
    private mark: RestoreMark,
  ) {}

  get branch(): string | undefined {
    return this.mark.branch;
  }

  /** Checks the user's permissions, and whether an earlier run has reached its last step. */
  async check(masters: TargetMasters): Promise<void> {
    await guardedMasters(masters, this.request);
    const earlier = marksOf(masters).filter(
      (mark) => mark.content === this.mark.content && covers(mark, this.mark),
    );
    this.isActive = earlier.length > 0;
    this.isComplete = earlier.some(({ isComplete }) => isComplete);
    // A repeated restore continues its dataset branch, so that the location keeps no backup of the interrupted one.
    if (this.branch !== undefined) this.mark = { ...this.mark, branch: earlier.at(0)?.branch ?? this.branch };
  }

  /**
   * Sets the marks, adopting those of the restores that this one replaces.
   * @param expectEmpty throws if clients have written keys that the restore must not overwrite; null if it may. It receives the masters
   * that have served until now.
   * @throws RestoreError
   */
  async begin(
    masters: TargetMasters,
    expectEmpty: ((servingMasters: Master[]) => Promise<void>) | null,
  ): Promise<void> {
    const { mark } = this;
    const isReplaced = (other: RestoreMark): boolean => covers(mark, other);
    if (
      this.hasBegun &&
      marksOf(masters).some((other) => other.id !== mark.id && covers(other, mark) && isReplaced(other))
    )
      throw new RestoreError('REFUSED', 'another restore of these keys has begun');
    const guarded = await guardedMasters(masters, this.request);
    if (this.hasBegun && this.request.replaces && guarded.length < masters.all.length)
      throw new RestoreError(
        'REFUSED',
        'starting over with --replace would delete what clients have written since the restore began',
      );
    const servingMasters = guarded.filter(
      ({ marks }) => !marks.some((other) => covers(other, mark) && !other.isComplete),
    );
    // The mark is set only on an empty server, so a kill leaves none on data that a repetition would then overwrite.
    const needsEmpty = (master: Master): boolean =>
      expectEmpty !== null && isEntireDataset(mark) && servingMasters.includes(master);
    await expectEmpty?.(servingMasters);
    this.before = new Map(guarded.map((master) => [master, master.marks]));
    await masters.each(async (master) => {
      if (!guarded.includes(master)) return;
      await setMarks(
        master,
        [...master.marks.filter((other) => !isReplaced(other)), mark],
        needsEmpty(master),
      );
      this.isActive = true;
    });
    this.hasBegun = true;
    await expectEmpty?.(servingMasters);
  }

  /**
   * Removes the marks of a restore that has failed before its first write, on the connections of {@link begin}.
   * @throws RestoreError
   */
  async undo(): Promise<void> {
    for (const [master, marks] of this.before) if (master.marks !== marks) await setMarks(master, marks);
    this.isActive = [...this.before.values()].some(({ length }) => length > 0);
  }

  async end(masters: TargetMasters): Promise<void> {
    const isSameRestore = (other: RestoreMark): boolean =>
      other.id === this.mark.id || (other.content === this.mark.content && covers(this.mark, other));
    const marked = masters.all.filter(({ marks }) => marks.some(isSameRestore));
    this.isComplete = true;
    if (masters.all.length > 1)
      await masters.each(async (master) => {
        if (!marked.includes(master)) return;
        await setMarks(
          master,
          master.marks.map((mark) => (isSameRestore(mark) ? { ...mark, isComplete: true } : mark)),
        );
        await waitForReplicas(this.platform, master);
      });
    await masters.each(async (master) => {
      if (!marked.includes(master)) return;
      await setMarks(
        master,
        master.marks.filter((mark) => !isSameRestore(mark)),
      );
      // Wait for the replicas, so that a promoted one does not have the mark. It has the data, so a slow one is no failure.
      const replicas = listedReplicas(master.info).size;
      if (replicas > 0) await master.link.request(['WAIT', String(replicas), String(RELEASE_WAIT_MS)]);
    });
    this.isActive = false;
  }
}

/**
 * The masters that can keep their clients away.
 * @throws RestoreError if there are others, and the operator has not accepted that
 */
export async function guardedMasters(
  masters: TargetMasters,
  { servesIncomplete }: RestoreRequest,
): Promise<Master[]> {
  const canGuard = await masters.each(hasGuard);
  const open = masters.all.find((_, index) => !canGuard[index]);
  if (open !== undefined && servesIncomplete !== true)
    throw new RestoreError(
      'REFUSED',
      `${open.link.name} cannot refuse clients during a restore, so they would read keys as missing. Stop its clients until the restore is complete, and add --serve-incomplete. Or write an RDB file with --to-file, and start the server from that.`,
    );
  return masters.all.filter((_, index) => canGuard[index]);
}

export function marksOf({ all }: TargetMasters): RestoreMark[] {
  return all.flatMap(({ marks }) => marks);
}

/** @param needsEmpty the master must have no keys */
export async function setMarks(
  master: Master,
  marks: readonly RestoreMark[],
  needsEmpty = false,
): Promise<void> {
  const texts = [master.marks, marks].map(formatMarks);
  const reply = await master.link.request([...RESTORE_COMMAND, ...texts, ...(needsEmpty ? ['EMPTY'] : [])]);
  if (reply.type === 'error') throw master.link.refusal(reply.text, RESTORE_COMMAND.join(' '));
  master.marks = marks;
}

async function hasGuard({ link, info }: Master): Promise<boolean> {
  if (!info.has('vedette_version')) return false;
  // This form of the command is invalid, so it does not admit the connection to a mark that has appeared meanwhile.
  const text = textOf(await link.request([...RESTORE_COMMAND, '?']));
  if (text.startsWith('ERR syntax')) return true;
  if (text.startsWith('ERR')) return false;
  throw link.refusal(text, RESTORE_COMMAND.join(' '));
}
