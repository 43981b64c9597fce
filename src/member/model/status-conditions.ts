/**
 * A *condition* is something that a member waits for, or a problem that it reports. The log and `vedette status` handle it according to its
 * kind and fields. Pure.
 */
import * as v from 'valibot';
import type { Shaped } from '../../base/platform/json-schemas.js';
import { memberName, type MemberName } from './member-list.js';

const CONDITION_KINDS = [
  // Another member is unreachable.
  'missing',
  // The servers are waiting and accept no writes. With `lost-copies` they wait for voters that are gone.
  'outage',
  'lost-copies',
  'only-copy',
  // A normal step of a start or a change, unless it lasts.
  'waiting',
  'lists-differ',
  'passwords-differ',
  // An informational state that may last indefinitely.
  'information',
  // The member is starved of CPU, has a slow disk, or is distant.
  'weakness',
  // A link or a clock is broken, and the group works around it.
  'fault',
  // A problem that a member fixes by itself, if the others work.
  'repairable',
  // The group may have wrongly replaced one with other data.
  'dataset',
  'problem',
] as const;

export type ConditionKind = (typeof CONDITION_KINDS)[number];

const REFUSALS = ['wrong-password', 'other-group'] as const;
type Refusal = (typeof REFUSALS)[number];

const names = v.array(memberName);

/** The voters and data that a group or a shard is missing. */
const dataLossShape = v.object({
  empty: names,
  /** Members that are running, but have lost the vote that they had. */
  newcomers: names,
  /** Members that have returned with older files than they had. */
  outdated: v.optional(names),
  silent: names,
  /** The member whose data the group would continue with. */
  best: v.nullable(memberName),
  /** The shard has enough servers with data, but too few masters of the cluster can vote. */
  lacksMasters: v.optional(v.boolean()),
});
export type DataLoss = Shaped<typeof dataLossShape>;

export const conditionShape = v.object({
  // A later release may add kinds.
  kind: v.fallback(v.picklist(CONDITION_KINDS), 'problem'),
  /** What has happened, in complete sentences. */
  text: v.string(),
  /**
   * The consequence, or the next step. It ends with a colon if `command` follows. With a `loss`, its first sentence is the reason for
   * waiting.
   */
  detail: v.optional(v.string()),
  command: v.optional(v.string()),
  /** The other member that is missing or awaited, and why it gives no report. */
  absent: v.optional(
    v.object({
      name: memberName,
      reason: v.string(),
      refuses: v.fallback(v.optional(v.picklist(REFUSALS)), undefined),
    }),
  ),
  holdsServerBack: v.optional(v.boolean()),
  /** With `--shards`: the name of the shard that the condition concerns. */
  shard: v.optional(v.string()),
  loss: v.optional(dataLossShape),
});
export type MemberCondition = Shaped<typeof conditionShape>;

export function conditionText({ text, detail, command }: MemberCondition): string {
  return [text, detail, command].filter((part) => part !== undefined).join(' ');
}

/** The sentence that says why the servers wait; empty for a condition about something else. */
export function reasonIn({ kind, text, detail = '' }: MemberCondition): string {
  if (kind === 'outage') return text;
  return kind === 'lost-copies' ? (/^.*?\.(?= |$)/.exec(detail)?.[0] ?? '') : '';
}

export function waiting(text: string, detail?: string): MemberCondition {
  return { kind: 'waiting', text, detail };
}

/** A failed attempt to get a member's report (peers/peers.ts). */
interface ContactFailure {
  readonly kind: Refusal | 'absent' | 'removed' | 'old-release';
  readonly reason: string;
}

export function missing(name: MemberName, { kind, reason }: ContactFailure): MemberCondition {
  if (kind === 'old-release') return { kind: 'problem', text: `${name} is refused: ${reason}.` };
  const refuses = REFUSALS.find((each) => each === kind);
  return { kind: 'missing', text: `${name} is missing: ${reason}.`, absent: { name, reason, refuses } };
}

/** A refusal is reported as a problem, because waiting does not resolve it. */
export function waitingFor(name: MemberName, failure: ContactFailure): MemberCondition {
  if (failure.kind === 'old-release') return missing(name, failure);
  const { absent } = missing(name, failure);
  const kind = absent?.refuses === undefined ? 'waiting' : 'problem';
  return { kind, text: `Waiting for ${name}: ${failure.reason}.`, absent };
}
