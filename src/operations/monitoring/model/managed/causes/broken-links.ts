/** The cause when members respond to this program, but not to each other. Pure. */
import type { MemberName } from '../../../../../member/model/member-list.js';
import { enumerated } from '../../../../../base/text/format.js';
import { advice } from '../../advice/step.js';
import type { CauseDraft } from '../../causes/root-cause-draft.js';
import { whyNoResponse } from '../../election-outcome.js';
import { fact } from '../../facts/observed-fact.js';
import { sanitized } from '../admin-command-advice.js';
import type { GroupContext } from '../members.js';
import { remark } from '../reported-conditions.js';
import { refusalOf } from './down-members.js';

export function brokenLinksIn({ group, members, readings }: GroupContext): CauseDraft | null {
  const runs = (name: MemberName): boolean =>
    group.reportOf(name)?.phase === 'running' && refusalOf(group, name) === undefined;
  const links = group.reports.flatMap((report) =>
    report.typedNotes.flatMap(({ kind, absent }) =>
      kind === 'missing' && absent !== undefined && runs(report.name) && runs(absent.name)
        ? { from: group.nameOf(report.name), to: group.nameOf(absent.name), reason: sanitized(absent.reason) }
        : [],
    ),
  );
  if (links.length === 0) return null;
  const names = [...new Set(links.flatMap(({ from, to }) => [from, to]))].sort();
  const isolated = names.filter((name) => links.every(({ from, to }) => from === name || to === name));
  const title =
    isolated.length === 1
      ? `${isolated[0]} is cut off from ${enumerated(names.filter((name) => name !== isolated[0]))}`
      : `The network between ${names.slice(0, -1).join(', ')} and ${names.at(-1)} is failing`;
  const [{ from, to, reason }] = links;
  const step = advice('Check the network, the firewalls, and the addresses that their names resolve to.');
  return {
    ...remark(title, `They are running, but ${from} cannot reach ${to} (${reason}).`, [step]),
    members: names,
    concerns: members.all
      .filter(({ name, machine }) => names.includes(machine ?? name))
      .map(({ name }) => name),
    evidence: links.map((link) =>
      fact({ observedMs: readings.timeMs }, `${link.from} reaches ${link.to}`, false, "that member's report"),
    ),
  };
}

/** Old connections between the members may still work while the new ones of an election fail, as with a wrong certificate. */
export function brokenVotesIn({ groups }: GroupContext): CauseDraft | null {
  for (const { master, replicas, verdict } of groups) {
    if (master.isAlive || verdict.successor !== null) continue;
    const voters = replicas.filter(
      ({ response }) =>
        response?.info.get('durable_is_voter') === '1' && response.info.get('loading') !== '1',
    );
    for (const candidate of voters) {
      const silent = voters
        .map((voter) => ({ name: voter.name, reason: whyNoResponse(candidate, voter) }))
        .find(({ reason }) => reason !== null);
      if (silent === undefined) continue;
      const refusal = verdict.refused.find(({ replica }) => replica === candidate.address);
      return {
        ...remark(
          `${candidate.name} gets no vote from ${silent.name}`,
          `Both are running, but ${refusal?.reason ?? silent.reason}.`,
          [advice('Check their certificates, and the firewalls between their servers.')],
        ),
        members: [candidate, silent].map(({ name }) => name),
      };
    }
  }
  return null;
}
