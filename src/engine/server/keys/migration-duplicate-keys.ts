/**
 * The part of a cluster node that MIGRATE and the keyspace need: which keys of a migrating slot may also be on the slot's target.
 * See cluster/open-slots/duplicate-key-tracker.ts.
 */
export interface TargetCopies {
  /** The name of this node's connections to a target, by which the target refuses the keys of a replaced master. */
  readonly senderName: string;
  /** Fast path: whether the target of any slot may have copies. */
  readonly arePossible: boolean;
  /** Whether the target may have a copy of this key, which MIGRATE must replace. */
  mayExist(key: string): boolean;
  /** Whether the key has changed here, so that MIGRATE must replace or delete the copy even if the key does not exist. */
  isPinned(key: string): boolean;
  /** Records that MIGRATE has sent this key but keeps it, because it does not know whether the target has stored it. */
  markUnsettled(key: string, targetId: string | null): void;
  /** The node to which the key's slot is migrating; null: there is none. */
  targetIdOf(key: string): string | null;
  /** Whether the client is a former target that sends its copy back, in which case this node's state of the key prevails. */
  isReturnedCopy(key: string, clientName: string): boolean;
  /** The copies to remove now; null if there are none, or if their targets cannot be reached. */
  nextRemoval(): CopyRemoval | null;
  /** Records that the key was changed or deleted. @param isHeld MIGRATE is sending it */
  onKeyChanged(key: string, isHeld: boolean): void;
  /** Records that the target has the last state of the key. Called before the key is deleted here. */
  onKeyMoved(key: string): void;
}

/** The keys of one slot of which a target may have copies. */
export interface CopyRemoval {
  readonly host: string;
  readonly port: number;
  readonly keys: readonly string[];
  onRemoved(): void;
  /** @param wasReached the target has responded on this connection */
  onFailed(errorText: string, wasReached: boolean): void;
}

/** A copy is removed by a RESTORE-ASKING with this absolute expire time, by which the target distinguishes it from a step of MIGRATE. */
export const COPY_REMOVAL_TIME = '2';
