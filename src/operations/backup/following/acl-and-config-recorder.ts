/** Reads a group's users and settings when they have changed, and knows which version belongs to each checkpoint. */
import { hasCode } from '../errors.js';
import { encodeAccess } from '../format/users-and-settings.js';
import { encodeDocument } from '../format/documents.js';
import { accessName, idOf } from '../format/object-names.js';
import type { AccessRecord, Checkpoint } from '../format/types.js';
import { accessRevisionOf, NOT_BACKED_UP, readGroupAccess } from '../taking/acl-and-config-reader.js';
import type { ServerState } from '../taking/server-state.js';
import type { FollowerContext } from './continuous-backup-context.js';
import type { SegmentUploadQueue } from './segment-upload-queue.js';

export class AclAndConfigRecorder {
  current: AccessRecord | undefined;
  private revision: string | undefined;
  private text: string | undefined;
  private nameMs = 0;
  private states: { readonly sinceMs: number; readonly id: string | undefined }[] = [];

  constructor(
    private readonly context: FollowerContext,
    private readonly writer: string,
    private readonly queue: SegmentUploadQueue,
  ) {}

  /** Checks for changes. A failure must not cost restore points, so the last version stays valid until the next poll. */
  async poll(masters: readonly ServerState[]): Promise<void> {
    const { notes } = this.context;
    const member = masters.find(accessRevisionOf);
    const revision = member && accessRevisionOf(member);
    if (revision === this.revision) return;
    try {
      await this.read(member);
      this.revision = revision;
      notes.clear('access');
    } catch (error) {
      if (!hasCode(error, 'SOURCE')) throw error;
      notes.problem('access', `${NOT_BACKED_UP}: ${error.message}`);
    }
  }

  /**
   * Adds to each checkpoint the id of its users and settings.
   * @param checkpoints none is older than those of the previous call
   */
  withAccessIds(checkpoints: readonly Checkpoint[]): Checkpoint[] {
    return checkpoints.map((checkpoint) => {
      const at = this.states.findLastIndex(({ sinceMs }) => sinceMs <= checkpoint.atMs);
      if (at === -1) return checkpoint;
      this.states = this.states.slice(at);
      return { ...checkpoint, access: this.states[0].id };
    });
  }

  private async read(member: ServerState | undefined): Promise<void> {
    const { machine, masters, location, archive, notes } = this.context;
    const found = member && (await readGroupAccess(masters.servers, location.hash, member.address));
    const text = JSON.stringify(found);
    if (text === this.text) return;
    this.text = text;
    if (typeof found === 'string') notes.warn(`${NOT_BACKED_UP}: ${found}`);
    this.nameMs = Math.max(this.nameMs + 1, machine.clock.nowMs());
    const record =
      typeof found === 'object'
        ? await encodeAccess(location, idOf(this.nameMs, this.writer), found)
        : undefined;
    this.current = record;
    this.states.push({ sinceMs: machine.clock.nowMs(), id: record?.id });
    if (record === undefined) return;
    const bytes = encodeDocument(location.hash, 'access', archive, record, record.recipients !== undefined);
    this.queue.add({
      name: accessName(record.id),
      summary: null,
      sizeBytes: bytes.length,
      encode: () => Promise.resolve(bytes),
    });
  }
}
