/** The cause when members of `vedette serve` answer this program, but not each other. Pure. */
import { enumerated } from '../../format.js';
import { whyUnanswered } from '../election.js';
import type { Scene } from '../findings/rule.js';
import { advice } from '../findings/shell.js';
import type { ServedMembers } from '../served-members.js';
import { draftOfNote, type Draft } from './draft.js';

export function brokenLinksIn({ roster, all }: ServedMembers): Draft | null {
  const runs = (name: string): boolean =>
    all.some(
      (each) =>
        (each.machine ?? each.name) === name &&
        each.refuses === undefined &&
        !['silent', 'unlisted', 'stopping', 'idle'].includes(each.state),
    );
  const links = roster.failedLinks.filter(({ from, to }) => runs(from) && runs(to));
  if (links.length === 0) return null;
  const names = [...new Set(links.flatMap(({ from, to }) => [from, to]))].sort();
  const isolated = names.filter((name) => links.every(({ from, to }) => from === name || to === name));
  const title =
    isolated.length === 1
      ? `${isolated[0]} is cut off from ${enumerated(names.filter((name) => name !== isolated[0]))}`
      : `The network between ${enumerated(names)} is failing`;
  const [{ from, to, reason }] = links;
  return {
    ...draftOfNote({
      title,
      reason: `They are running, but ${from} cannot reach ${to}: ${reason}.`,
      command: null,
    }),
    members: names.flatMap((name) =>
      all.filter((each) => (each.machine ?? each.name) === name).map((each) => each.name),
    ),
    commands: [advice('Check the network, the firewalls, and the addresses that their names resolve to.')],
  };
}

/** Old connections between the members may still work while the new ones of an election fail, as with a wrong certificate. */
export function brokenVotesIn({ groups }: Scene, served: ServedMembers): Draft | null {
  for (const { master, replicas, verdict } of groups) {
    if (master.isAlive || verdict.successor !== null) continue;
    const voters = replicas.filter(
      ({ answer }) => answer?.info.get('durable_is_voter') === '1' && answer.info.get('loading') !== '1',
    );
    for (const candidate of voters) {
      const silent = voters
        .map((voter) => ({ address: voter.address, reason: whyUnanswered(candidate, voter) }))
        .find(({ reason }) => reason !== null);
      if (silent === undefined) continue;
      const refusal = verdict.refused.find(({ replica }) => replica === candidate.address);
      return {
        ...draftOfNote({
          title: `${candidate.address} gets no vote from ${silent.address}`,
          reason: `Both are running, but ${refusal?.reason ?? silent.reason}.`,
          command: null,
        }),
        members: [candidate, silent].map(({ address }) => served.nameOf(address)),
        commands: [advice('Check their certificates, and the firewalls between their servers.')],
      };
    }
  }
  return null;
}
