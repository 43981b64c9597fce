/** Makes one cause of a finding and of all findings that only follow from it. Pure. */
import { joinedSentences } from '../../format.js';
import { joined } from '../findings/findings.js';
import type { Blame, Observation, Scene } from '../findings/rule.js';
import { SEVERITIES, type Cause } from '../status.js';
import { absencesIn } from './absences.js';
import { withCopies } from './copies.js';
import { absorbing, concernedBy, draftOf, type Draft } from './draft.js';
import { withMemberNotes } from './member-notes.js';

export function causesIn(scene: Scene, observations: readonly Observation[]): Cause[] {
  const { served } = scene;
  const drafts = [
    ...absencesIn(scene, observations),
    ...withCopies(observations.filter(({ code }) => code !== 'member-down').map(draftOf), scene),
  ];
  const roots = joined(folded(drafts, scene));
  const all = served === null ? roots : withMemberNotes(roots, scene, served);
  return all
    .map((draft) => causeOf(draft, scene))
    .sort(
      (a, b) =>
        SEVERITIES.indexOf(a.severity) - SEVERITIES.indexOf(b.severity) ||
        Number(b.isAbsence) - Number(a.isAbsence),
    );
}

/** The drafts that follow from no other one. Each has absorbed its effects. */
function folded(drafts: readonly Draft[], scene: Scene): Draft[] {
  const byAddress = new Map<string, Draft[]>();
  for (const draft of drafts) {
    for (const address of concernedBy(draft, scene))
      if (!byAddress.get(address)?.push(draft)) byAddress.set(address, [draft]);
  }
  const meets = (blame: Blame, { code, setting }: Draft): boolean =>
    blame.codes.includes(code) &&
    (blame.setting === undefined || setting === undefined || blame.setting === setting);
  /** @param path the drafts that are being explained, which cannot explain themselves */
  const rootsOf = (draft: Draft, path: readonly Draft[]): Draft[] => {
    const blamed = (draft.causedBy ?? []).map((blame) =>
      (blame.address === null ? drafts : (byAddress.get(blame.address) ?? [])).find(
        (other) =>
          other !== draft && !path.includes(other) && meets(blame, other) && !isEffectLike(other, draft),
      ),
    );
    if (blamed.length === 0 || blamed.includes(undefined)) return [draft];
    return blamed.flatMap((other) => rootsOf(other!, [...path, draft]));
  };
  const effects = new Map<Draft, Draft[]>();
  for (const draft of drafts) {
    for (const root of new Set(rootsOf(draft, []))) {
      if (!effects.has(root)) effects.set(root, []);
      if (root !== draft) effects.get(root)!.push(draft);
    }
  }
  // Findings that differ only in their members must stay alike, so all of them get the effects of each.
  const keyOf = ({ title, reason }: Draft): string => `${title} ${reason}`;
  const shared = new Map<string, Draft[]>();
  for (const [root, own] of effects) shared.set(keyOf(root), [...(shared.get(keyOf(root)) ?? []), ...own]);
  return [...effects.keys()].map((root) => withEffects(root, shared.get(keyOf(root))!));
}

/** A risk has the code of the advice that explains it, and explains no finding with that code itself. */
function isEffectLike(other: Draft, draft: Draft): boolean {
  return other.code === draft.code && other.severity !== 'advice';
}

/** The outlook tells what follows from an absence. Other causes tell it themselves. */
function withEffects(root: Draft, effects: readonly Draft[]): Draft {
  const cause = absorbing(root, effects);
  const gravest = effects.find(({ severity }) => severity === cause.severity);
  if (root.isAbsence === true || cause.severity === root.severity || gravest === undefined) return cause;
  return {
    ...cause,
    reason: joinedSentences([
      root.reason,
      `The result: ${gravest.title[0].toLowerCase()}${gravest.title.slice(1)}.`,
    ]),
  };
}

function causeOf(draft: Draft, { served }: Scene): Cause {
  const { severity, codes, isAbsence = false, sinceMs = null, commands: steps } = draft;
  const named = (text: string): string => served?.named(text) ?? text;
  return {
    severity,
    codes,
    title: named(draft.title),
    isAbsence,
    sinceMs,
    members: [...new Set(draft.members.map(named))],
    reason: named(draft.reason),
    advice: [...new Set(steps.flatMap((step) => (step.kind === 'advice' ? [named(step.text)] : [])))],
    commands: [...new Set(steps.flatMap((step) => (step.kind === 'command' ? [step.line] : [])))],
  };
}
