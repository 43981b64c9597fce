/** Rules about members that respond to this program, but not to each other. */
import { enumerated } from '../../../../../base/text/format.js';
import type { MemberName } from '../../../../../member/model/member-list.js';
import { advice } from '../../advice/step.js';
import { whyNoResponse } from '../../election-outcome.js';
import { fact } from '../../facts/observed-fact.js';
import { sanitized } from '../../managed/admin-command-advice.js';
import type { GroupContext, Member } from '../../managed/members.js';
import { refusalOf } from '../down-instances.js';
import type { Explanations, Observation } from '../rule.js';
import type { FindingRef } from '../finding-references.js';
import { effectsAtMembers, membersOfShard, OUTAGE_FINDINGS, outageEffects } from './shards.js';

export function* brokenLinks(context: GroupContext): Explanations {
  const { group, members, readings } = context;
  const runs = (name: MemberName): boolean =>
    group.reportOf(name)?.phase === 'running' && refusalOf(group, name) === undefined;
  const links = group.reports.flatMap((report) =>
    report.typedNotes.flatMap(({ kind, absent }) =>
      kind === 'missing' && absent !== undefined && runs(report.name) && runs(absent.name)
        ? { from: group.nameOf(report.name), to: group.nameOf(absent.name), reason: sanitized(absent.reason) }
        : [],
    ),
  );
  if (links.length === 0) return;
  const names = [...new Set(links.flatMap(({ from, to }) => [from, to]))].sort();
  const isolated = names.filter((name) => links.every(({ from, to }) => from === name || to === name));
  const title =
    isolated.length === 1
      ? `${isolated[0]} is cut off from ${enumerated(names.filter((name) => name !== isolated[0]))}`
      : `The network between ${names.slice(0, -1).join(', ')} and ${names.at(-1)} is failing`;
  const [{ from, to, reason }] = links;
  const step = advice('Check the network, the firewalls, and the addresses that their names resolve to.');
  const affected = members.all.filter(({ name, machine }) => names.includes(machine ?? name));
  yield {
    title,
    reason: `They are running, but ${from} cannot reach ${to} (${reason}).`,
    commands: [step],
    members: names,
    explains: effectsOfBrokenLinks(affected, context),
    evidence: links.map((link) =>
      fact({ observedMs: readings.timeMs }, `${link.from} reaches ${link.to}`, false, "that member's report"),
    ),
  };
}

/** Old connections between the members may still work while the new ones of an election fail, as with a wrong certificate. */
export function* brokenVotes(context: GroupContext, earlier: readonly Observation[]): Explanations {
  if (earlier.some(({ code }) => code === 'broken-link')) return;
  for (const shard of context.groups) {
    const { master, replicas, verdict } = shard;
    if (master.isAlive || verdict.successor !== null) continue;
    const voters = replicas.filter(
      ({ response }) =>
        response?.info.get('durable_is_voter') === '1' && response.info.get('loading') !== '1',
    );
    for (const candidate of voters) {
      const silent = voters.find((voter) => whyNoResponse(candidate, voter) !== null);
      if (silent === undefined) continue;
      const refusal = verdict.refused.find(({ replica }) => replica === candidate.address);
      yield {
        title: `${candidate.name} gets no vote from ${silent.name}`,
        members: [candidate.name, silent.name],
        reason: `Both are running, but ${refusal?.reason ?? whyNoResponse(candidate, silent)}.`,
        commands: [advice('Check their certificates, and the firewalls between their servers.')],
        mayExplain: outageEffects(shard, context, 'unreachable-address'),
      };
      return;
    }
  }
}

/** The findings about these members, and about each shard that has several of them. */
function effectsOfBrokenLinks(affected: readonly Member[], context: GroupContext): FindingRef[] {
  const split = context.groups
    .map((shard) => membersOfShard(shard, context))
    .filter((own) => own.filter((member) => affected.includes(member)).length > 1);
  return effectsAtMembers([...affected, ...split.flat()], [...OUTAGE_FINDINGS, 'unreachable-address']);
}
