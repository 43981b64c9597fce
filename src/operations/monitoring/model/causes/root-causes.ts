/** Makes one cause of a finding and of all findings that only follow from it. Pure. */
import { joined } from '../findings/findings.js';
import type { FindingRef, Observation, AssessmentContext } from '../findings/rule.js';
import { SEVERITIES, type Cause } from '../status.js';
import { absenceCauses, type Absence } from './down-instances.js';
import { withSyncingReplicas } from './syncing-replicas.js';
import { absorbing, concernedBy, draftOf, type CauseDraft } from './root-cause-draft.js';

/** The findings that follow from no other one, each with its effects. */
export function rootsIn(
  context: AssessmentContext,
  observations: readonly Observation[],
  absences: readonly Absence[],
): CauseDraft[] {
  return joined(
    folded([
      ...absenceCauses(absences, context, observations),
      ...withSyncingReplicas(observations.filter(({ code }) => code !== 'member-down').map(draftOf), context),
    ]),
  );
}

/**
 * Sorts the causes, the most severe first. Among equals, data at risk come first, and a known cause comes before a symptom.
 * @param nameOf the name of the instance or member at an address
 */
export function causesOf(drafts: readonly CauseDraft[], nameOf: (address: string) => string): Cause[] {
  const rankOf = ({ code, isAbsence, explains }: CauseDraft): number =>
    (code === 'data-differ' || code === 'split-brain') && explains
      ? -1
      : isAbsence === true
        ? 0
        : explains
          ? 1
          : 2;
  return drafts
    .toSorted(
      (a, b) => SEVERITIES.indexOf(a.severity) - SEVERITIES.indexOf(b.severity) || rankOf(a) - rankOf(b),
    )
    .map((draft) => causeOf(draft, nameOf));
}

function folded(drafts: readonly CauseDraft[]): CauseDraft[] {
  const byAddress = new Map<string, CauseDraft[]>();
  for (const draft of drafts) {
    for (const address of concernedBy(draft))
      if (!byAddress.get(address)?.push(draft)) byAddress.set(address, [draft]);
  }
  const meeting = (ref: FindingRef): CauseDraft[] =>
    (ref.address === null ? drafts : (byAddress.get(ref.address) ?? [])).filter(
      ({ code, setting }) =>
        ref.codes.includes(code) &&
        (ref.setting === undefined || setting === undefined || ref.setting === setting),
    );
  const diagnoses = new Map<CauseDraft, Set<CauseDraft>>();
  for (const draft of drafts) {
    for (const effect of (draft.explains ?? []).flatMap(meeting)) {
      // Of two diagnoses with the same code, neither is the effect of the other.
      if (effect === draft || (effect.code === draft.code && effect.explains !== undefined)) continue;
      diagnoses.set(effect, (diagnoses.get(effect) ?? new Set<CauseDraft>()).add(draft));
    }
  }
  /** @param path the drafts that are being explained, which cannot explain themselves */
  const rootsOf = (draft: CauseDraft, path: readonly CauseDraft[]): CauseDraft[] => {
    const isNew = (other: CauseDraft): boolean => other !== draft && !path.includes(other);
    const referenced = (draft.causedBy ?? []).map((ref) =>
      meeting(ref).find((other) => isNew(other) && !isEffectLike(other, draft)),
    );
    const causes = [
      ...[...(diagnoses.get(draft) ?? [])].filter(isNew),
      ...(referenced.every((other) => other !== undefined) ? referenced : []),
    ];
    return causes.length === 0
      ? [draft]
      : [...new Set(causes)].flatMap((other) => rootsOf(other, [...path, draft]));
  };
  const effects = new Map<CauseDraft, CauseDraft[]>();
  for (const draft of drafts) {
    for (const root of new Set(rootsOf(draft, []))) {
      const own = effects.getOrInsert(root, []);
      if (root !== draft) own.push(draft);
    }
  }
  // Findings that differ only in their members must stay alike, so all of them get the effects of each.
  const keyOf = ({ title, reason }: CauseDraft): string => `${title} ${reason}`;
  const shared = new Map<string, CauseDraft[]>();
  for (const [root, own] of effects) shared.set(keyOf(root), [...(shared.get(keyOf(root)) ?? []), ...own]);
  return [...effects.keys()].map((root) => absorbing(root, shared.get(keyOf(root))!));
}

/** A risk has the code of the advice that explains it, and explains no finding with that code itself. */
function isEffectLike(other: CauseDraft, draft: CauseDraft): boolean {
  return other.code === draft.code && other.severity !== 'advice';
}

function causeOf(draft: CauseDraft, nameOf: (address: string) => string): Cause {
  const { severity, codes, isAbsence = false, sinceMs = null, evidence = [], commands: steps } = draft;
  return {
    severity,
    codes,
    title: draft.title,
    isAbsence,
    sinceMs,
    members: [...new Set(draft.members.map(nameOf))],
    reason: draft.reason,
    evidence: distinct(evidence),
    advice: [...new Set(steps.flatMap((step) => (step.kind === 'advice' ? [step.text] : [])))],
    commands: [...new Set(steps.flatMap((step) => (step.kind === 'command' ? [step.line] : [])))],
    actions: distinct(
      steps
        .flatMap(({ action }) => action ?? [])
        .map((action) =>
          action.kind === 'command' ? action : { ...action, targets: action.targets.map(nameOf) },
        ),
    ),
  };
}

function distinct<Item>(items: readonly Item[]): Item[] {
  return [...new Map(items.map((item) => [JSON.stringify(item), item])).values()];
}
