/**
 * The part of a cluster node that MIGRATE and the keyspace need: which keys of a migrating slot may also be on the slot's target.
 * See cluster/open-slots/target-copies.ts.
 */
export interface TargetCopies {
  /** The name of this node's connections to a target, by which the target refuses the keys of a replaced master. */
  readonly senderName: string;
  /** Fast path: the target of some slot may have copies. */
  readonly arePossible: boolean;
  /** The target may have a copy of this key, which MIGRATE must replace. */
  mayExist(key: string): boolean;
  /** The key has changed here, so MIGRATE must replace or delete the copy even if the key does not exist. */
  isPinned(key: string): boolean;
  /** MIGRATE has sent this key and keeps it, because it does not know whether the target has stored it. */
  noteUnsettled(key: string): void;
  /** The key was changed or deleted. @param isHeld MIGRATE is sending it */
  noteChange(key: string, isHeld: boolean): void;
  /** The target has the last state of the key. Called before the key is deleted here. */
  noteMoved(key: string): void;
}
