/** The part of a topology's control that depends on its kind. A method that checks a condition returns the first problem as text, or null. */
import type { Member } from '../member.js';

export interface Roles {
  /**
   * The master of a key, which is text.
   * @throws LabError NOT_READY if there is none now
   */
  master(key: string): Promise<Member>;
  masters(): Promise<readonly Member[]>;
  replicasOf(master: Member): Promise<readonly Member[]>;
  /** Records the current masters, to recognize the next failover. */
  recordMasters(): Promise<void>;
  /** The working master that has replaced a recorded one, or the reason why there is none. */
  successor(): Promise<Member | string>;
  /** Checks that all running members agree about the roles, and that the replicas have the data of their masters. */
  convergenceProblem(): Promise<string | null>;
  /** Checks that all members have their initial roles. */
  initialRolesProblem(): Promise<string | null>;
  /**
   * Requests that a replica replace the master of a key.
   * @throws ReplyError if the request is refused
   */
  requestSwitchover(master: Member, key: string): Promise<void>;
  /** Deletes all keys, scripts and functions. */
  flush(): Promise<void>;
}

export async function flushMasters(masters: readonly Pick<Member, 'call'>[]): Promise<void> {
  for (const master of masters)
    await Promise.all([
      master.call('FLUSHALL'),
      master.call('FUNCTION', 'FLUSH'),
      master.call('SCRIPT', 'FLUSH'),
    ]);
}

export function running<Each extends Pick<Member, 'state'>>(members: readonly Each[]): Each[] {
  return members.filter(({ state }) => state === 'running');
}
