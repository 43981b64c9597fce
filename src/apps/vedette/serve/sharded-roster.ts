/** Presents a group with `--shards` to the observer as one entry for each server, with a name such as `a.example/shard-2`. Pure. */
import { shardName } from '../../../member/model/layout.js';
import { shortName, type MemberList } from '../../../member/model/member-list.js';
import type { Report } from '../../../member/model/report.js';
import type { ServerProjection } from '../../../member/model/server-reports.js';
import type { ListedMember, Roster } from '../../../operations/monitoring/reading/reading.js';
import { rosterOf, type OrderWords } from './roster.js';

export function shardedRosterOf(
  projection: ServerProjection,
  list: MemberList,
  reports: readonly Report[],
  words: OrderWords,
): Roster {
  const machines = rosterOf(list, reports, words);
  const servers = rosterOf(
    projection.list,
    reports.flatMap((report) => projection.reportsOf(report)),
    { projection, ...words },
  );
  const homes = new Map(
    [...projection.servers].map(([name, { member, shard }]) => [
      shortName(name),
      { machine: shortName(member), shard: shardName(shard) },
    ]),
  );
  const label = (name: string): string => {
    const home = homes.get(name);
    return home === undefined ? name : `${home.machine}/${home.shard}`;
  };
  const members = servers.members.map((server): ListedMember => {
    const { name, wait } = server;
    const home = homes.get(name);
    const { reportPort, refuses } = machines.members.find((each) => each.name === home?.machine) ?? {};
    return {
      ...server,
      ...home,
      name: label(name),
      reportPort,
      refuses,
      wait: wait && { ...wait, voters: wait.voters.map((voter) => ({ ...voter, name: label(voter.name) })) },
    };
  });
  const spares = machines.members
    .filter(({ name }) => !members.some(({ machine }) => machine === name))
    .map((member) => ({ isSpare: true, ...member }));
  return {
    ...machines,
    members: [...members, ...spares],
    losses: servers.losses.map((loss) => ({
      ...loss,
      author: label(loss.author),
      emptied: loss.emptied.map(label),
      outdated: loss.outdated.map(label),
      silent: loss.silent.map(label),
      best: loss.best && label(loss.best),
    })),
    outages: servers.outages.map((outage) => ({ ...outage, author: label(outage.author) })),
    commandLine: (command) => servers.commandLine(command),
    nameAt: (address, part) => label(servers.nameAt(address, part)),
  };
}
