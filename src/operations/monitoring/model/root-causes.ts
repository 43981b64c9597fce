/** Makes the findings from what the rules have found, and one cause of a finding and of all that only follow from it. Pure. */
import { joinedSentences } from '../../../base/text/format.js';
import { concernedBy, matches, type Observation } from './rules/rule.js';
import type { FindingRef } from './rules/finding-references.js';
import { FINDING_CODES, SEVERITIES, type Cause, type Finding, type FindingCode } from './status.js';

/** An observation that follows from no other one. It has the severity of its gravest effect, and the codes of all. */
export interface RootCause extends Observation {
  readonly codes: readonly FindingCode[];
}

export function gravestOf(items: readonly Pick<Finding, 'severity'>[]): Finding['severity'] {
  return SEVERITIES.find((severity) => items.some((each) => each.severity === severity)) ?? 'advice';
}

function codesOf({ code }: Observation): FindingCode[] {
  return FINDING_CODES.filter((each) => each === code);
}

/** The cause, which now also stands for these effects. */
export function absorbing(cause: RootCause, effects: readonly RootCause[]): RootCause {
  const all = [cause, ...effects];
  return { ...cause, severity: gravestOf(all), codes: [...new Set(all.flatMap(({ codes }) => codes))] };
}

export function findingsFrom(observations: readonly Observation[]): Finding[] {
  return joined(observations).flatMap((observation) => {
    const { severity, title, members, reason, commands: steps } = observation;
    const commands = [...new Set(steps.flatMap(({ line }) => line ?? []))];
    return codesOf(observation).map((code) => ({ code, severity, title, members, reason, commands }));
  });
}

/** Merges the items that differ only in their instances, the most severe first. */
function joined<Item extends Observation>(items: readonly Item[]): Item[] {
  const rankOf = (item: Item): number =>
    FINDING_CODES.indexOf(codesOf(item)[0]) + 1 || FINDING_CODES.length + 1;
  return [...Map.groupBy(items, ({ severity, title, reason }) => `${severity} ${title} ${reason}`).values()]
    .map((alike) => ({
      ...alike[0],
      members: [...new Set(alike.flatMap(({ members }) => members))],
      commands: alike.flatMap(({ commands }) => commands),
      evidence: alike.flatMap(({ evidence }) => evidence ?? []),
    }))
    .sort((a, b) => bySeverity(a, b) || rankOf(a) - rankOf(b));
}

function bySeverity(a: Observation, b: Observation): number {
  return SEVERITIES.indexOf(a.severity) - SEVERITIES.indexOf(b.severity);
}

/** Among equally severe causes, data at risk come first, and a known cause comes before a symptom. */
function byUrgency(a: Observation, b: Observation): number {
  const rankOf = ({ code, absence, explains }: Observation): number =>
    explains && (code === 'data-differ' || code === 'split-brain')
      ? 0
      : absence
        ? 1
        : explains && code !== 'waiting'
          ? 2
          : 3;
  return bySeverity(a, b) || rankOf(a) - rankOf(b);
}

export function rootsIn(observations: readonly Observation[]): RootCause[] {
  const all = observations.map((each): RootCause => ({ ...each, codes: codesOf(each) }));
  const rootsOf = rootFinder(all);
  const roots = new Map(all.map((each) => [each, rootsOf(each, [])]));
  // Findings that differ only in their members must stay alike, so all of them get the effects of each.
  const keyOf = ({ title, reason }: Observation): string => `${title} ${reason}`;
  const effects = new Map<string, RootCause[]>();
  for (const [effect, own] of roots)
    for (const root of own) effects.getOrInsert(keyOf(root), []).push(effect);
  const isRoot = new Set([...roots.values()].flat());
  const causes = joined(
    all.filter((each) => isRoot.has(each)).map((root) => absorbing(root, effects.get(keyOf(root))!)),
  );
  causes.sort(byUrgency);
  for (const [detail, own] of roots) {
    if (detail.isDetail !== true || own.includes(detail)) continue;
    const isOwn = (cause: RootCause): boolean =>
      own.some(
        ({ title, members }) =>
          title === cause.title && members.every((each) => cause.members.includes(each)),
      );
    const [first, last] = [causes.findIndex(isOwn), causes.findLastIndex(isOwn)];
    causes[first] = { ...causes[first], reason: joinedSentences([causes[first].reason, detail.reason]) };
    causes[last] = { ...causes[last], commands: [...causes[last].commands, ...detail.commands] };
  }
  return causes;
}

/** Returns the function that follows an observation to its roots. Those on its path cannot explain themselves. */
function rootFinder(all: readonly RootCause[]) {
  const byAddress = new Map<string, RootCause[]>();
  for (const each of all)
    for (const address of new Set(concernedBy(each))) byAddress.getOrInsert(address, []).push(each);
  const matching = (ref: FindingRef): RootCause[] =>
    (ref.address === null ? all : (byAddress.get(ref.address) ?? [])).filter((each) => matches(ref, each));
  const [diagnoses, suspects] = (['explains', 'mayExplain'] as const).map((relation) => {
    const causes = new Map<RootCause, Set<RootCause>>();
    for (const cause of all)
      for (const effect of (cause[relation] ?? []).flatMap(matching))
        // Of two diagnoses with the same code, neither is the effect of the other.
        if (effect.code !== cause.code || effect.explains === undefined)
          causes.getOrInsert(effect, new Set()).add(cause);
    return causes;
  });
  return function rootsOf(effect: RootCause, path: readonly RootCause[]): RootCause[] {
    const isNew = (other: RootCause): boolean => other !== effect && !path.includes(other);
    // A risk has the code of the advice that explains it, and explains no finding with that code itself.
    const mayCause = (other: RootCause): boolean =>
      isNew(other) && (other.code !== effect.code || other.severity === 'advice');
    const referenced = (effect.causedBy ?? []).map((ref) => matching(ref).find(mayCause));
    const known = [
      ...(diagnoses.get(effect) ?? []),
      ...(referenced.every((each) => each !== undefined) ? referenced : []),
    ].filter(isNew);
    const causes = known.length > 0 ? known : [...(suspects.get(effect) ?? [])].filter(isNew);
    return causes.length === 0
      ? [effect]
      : [...new Set([...new Set(causes)].flatMap((cause) => rootsOf(cause, [...path, effect])))];
  };
}

/** @param nameOf the name of the instance or member at an address */
export function causesOf(roots: readonly RootCause[], nameOf: (address: string) => string): Cause[] {
  return roots
    .toSorted(byUrgency)
    .map(({ severity, codes, title, absence, members, reason, evidence = [], commands: steps }) => ({
      severity,
      codes,
      title,
      isAbsence: absence !== undefined,
      sinceMs: absence?.sinceMs ?? null,
      members: [...new Set(members.map(nameOf))],
      reason,
      evidence: distinct(evidence),
      advice: distinct(steps.flatMap((step) => (step.kind === 'advice' ? step.text : []))),
      commands: distinct(steps.flatMap((step) => (step.kind === 'command' ? step.line : []))),
      actions: distinct(
        steps
          .flatMap(({ action }) => action ?? [])
          .map((action) =>
            action.kind === 'command' ? action : { ...action, targets: action.targets.map(nameOf) },
          ),
      ),
    }));
}

function distinct<Item>(items: readonly Item[]): Item[] {
  return [...new Map(items.map((item) => [JSON.stringify(item), item])).values()];
}
