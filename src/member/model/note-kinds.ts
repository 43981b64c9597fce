/** A note tells of something that a member waits for or objects to. The log and `vedette status` treat it by its kind and fields. Pure. */
import * as v from 'valibot';
import type { Shape } from '../../base/platform/json-shapes.js';
import { memberName, type MemberName } from './member-list.js';

const NOTE_KINDS = [
  // Another member does not answer.
  'missing',
  // The servers wait. With `lost-copies` they wait for voters that are gone.
  'outage',
  'lost-copies',
  'only-copy',
  // A normal step of a start or a change, unless it lasts.
  'waiting',
  'lists-differ',
  'passwords-differ',
  // A state that may last.
  'information',
  // The member is starved, has a slow disk, or is distant.
  'weakness',
  // A link or a clock is broken, and the group works around it.
  'fault',
  // A problem that a member fixes by itself, if the others work.
  'repairable',
  // The group may stand in for one with other data.
  'dataset',
  'problem',
] as const;

export type NoteKind = (typeof NOTE_KINDS)[number];

/** The copies that a group or a shard lacks. */
export interface Loss {
  readonly empty: readonly MemberName[];
  /** They run without the vote that they had. */
  readonly newcomers: readonly MemberName[];
  /** They have come back with older files than they had. */
  readonly outdated?: readonly MemberName[];
  readonly silent: readonly MemberName[];
  /** The copy to go on with. */
  readonly best: MemberName | null;
  /** The shard has enough copies, but too few masters of the cluster can vote. */
  readonly lacksMasters?: boolean;
}

export interface Note {
  readonly kind: NoteKind;
  /** The fact, in whole sentences. */
  readonly text: string;
  /** Its result, or the next step. Before a command it ends with a colon. With a `loss`, its first sentence is the reason for waiting. */
  readonly detail?: string;
  readonly command?: string;
  /** The other member that is missing or awaited, and why it gives no report. */
  readonly absent?: { readonly name: MemberName; readonly reason: string; readonly refuses?: Refusal };
  readonly loss?: Loss;
  /** With `--shards`: the name of the shard that it is about. */
  readonly shard?: string;
  /** The member does not start its server for this reason. */
  readonly holdsServerBack?: boolean;
}

const REFUSALS = ['wrong-password', 'other-group'] as const;
type Refusal = (typeof REFUSALS)[number];

const names = v.array(memberName);

export const noteShape: Shape<Note> = v.object({
  // A later release may have more kinds.
  kind: v.fallback(v.picklist(NOTE_KINDS), 'problem'),
  text: v.string(),
  detail: v.optional(v.string()),
  command: v.optional(v.string()),
  absent: v.optional(
    v.object({
      name: memberName,
      reason: v.string(),
      refuses: v.fallback(v.optional(v.picklist(REFUSALS)), undefined),
    }),
  ),
  holdsServerBack: v.optional(v.boolean()),
  shard: v.optional(v.string()),
  loss: v.optional(
    v.object({
      empty: names,
      newcomers: names,
      outdated: v.optional(names),
      silent: names,
      best: v.nullable(memberName),
      lacksMasters: v.optional(v.boolean()),
    }),
  ),
});

export function wordsOf({ text, detail, command }: Note): string {
  return [text, detail, command].filter((part) => part !== undefined).join(' ');
}

/** The sentence that says why the servers wait; empty for a note about something else. */
export function reasonIn({ kind, text, detail = '' }: Note): string {
  if (kind === 'outage') return text;
  return kind === 'lost-copies' ? (/^.*?\.(?= |$)/.exec(detail)?.[0] ?? '') : '';
}

export function waiting(text: string, detail?: string): Note {
  return { kind: 'waiting', text, detail };
}

/** A contact without a report (peers/peers.ts). */
interface Failure {
  readonly kind: Refusal | 'absent' | 'removed' | 'old-release';
  readonly reason: string;
}

export function missing(name: MemberName, { kind, reason }: Failure): Note {
  if (kind === 'old-release') return { kind: 'problem', text: `${name} is refused: ${reason}.` };
  const refuses = REFUSALS.find((each) => each === kind);
  return { kind: 'missing', text: `${name} is missing: ${reason}.`, absent: { name, reason, refuses } };
}

/** A refusal does not end by waiting. */
export function waitingFor(name: MemberName, failure: Failure): Note {
  if (failure.kind === 'old-release') return missing(name, failure);
  const { absent } = missing(name, failure);
  const kind = absent?.refuses === undefined ? 'waiting' : 'problem';
  return { kind, text: `Waiting for ${name}: ${failure.reason}.`, absent };
}
