/** Decides when to refuse the admin command `accept-loss`. Pure. */
import { serverIn, type ServerReport } from '../model/status-report.js';
import type { LocalGroupView } from './local-group-view.js';
import { mostCurrentServer } from './shard-view.js';

/** Why `accept-loss` at this server would discard more data than is really lost; null if nothing indicates that. */
export function acceptLossRefusal(local: LocalGroupView): string | null {
  const { groupView, localServer, shard } = local;
  if (shard.isWritable)
    return `the ${groupView.list.isCluster ? 'shard' : 'group'} is available, and ${shard.leader?.name} is its master`;
  const candidates = [...shard.servers, ...startingServers(local)].filter(
    ({ name, view }) => name === localServer.name || shard.members.includes(name) || view !== null,
  );
  for (const server of candidates) {
    const reached = groupView.masterReachedBy(server);
    if (reached !== null && !candidates.some(({ name }) => name === reached))
      return `${server.name} still reaches the master ${reached}`;
  }
  const serversWithData = candidates.filter(({ hasData }) => hasData);
  const starting = serversWithData.find(
    (each) => each !== localServer && each.view === null && each.trouble === undefined,
  );
  if (starting !== undefined)
    return `${starting.name} is starting, and may have more of the data; wait for it, or stop it`;
  const best = mostCurrentServer(serversWithData) ?? localServer;
  return best === localServer ? null : `${best.name} has more of the data; name that member`;
}

/** The shard's servers at members that have just started, which respond before they participate in the group view. */
function startingServers({ groupView, localServer }: LocalGroupView): ServerReport[] {
  return [...groupView.contacts.values()].flatMap((contact) =>
    contact.kind === 'answered' &&
    contact.report.group?.id === groupView.group.id &&
    groupView.reportOf(contact.report.name) === undefined
      ? (serverIn(contact.report, localServer.shard) ?? [])
      : [],
  );
}
