/** Replicas without a link that have data which their master lacks. Whatever restores that link replaces their data. Pure. */
import { counted, enumerated } from '../../../../base/text/format.js';
import { numberIn } from '../../../../client/printable-text.js';
import { advice, type Step } from '../advice/step.js';
import { fact } from '../facts/observed-fact.js';
import { addressesOf, serversOf, type Observation, type AssessmentContext } from '../findings/rule.js';
import { isGuarded } from '../data-loss-guard-status.js';
import type { Group, Server } from '../topology.js';
import { keyCount } from '../write-availability.js';

/** INFO rounds both times to seconds. */
const ROUNDING_SECONDS = 2;
/** The settings that are for other logins than a replica's. */
const OTHER_LOGINS: readonly (string | undefined)[] = ['auth-pass', 'requirepass'];

export function* lostHistories({ groups }: AssessmentContext): Iterable<Observation> {
  for (const group of groups) {
    const { master, replicas } = group;
    const holders = endangeredReplicas(group);
    if (holders.length === 0) continue;
    const sizes = [master, ...holders].map(
      ({ address, info }) => `${address} has ${counted(keyCount(info, 'keys'), 'key')}`,
    );
    yield {
      code: 'data-differ',
      severity: replicas.some(({ isLinked }) => isLinked === true) ? 'advice' : 'at-risk',
      title: 'A master may lack data that a replica has',
      members: [master.address],
      reason: `${enumerated(sizes)}. A replica that reconnects ${holders.every(isGuarded) ? 'may replace' : 'replaces'} its data with the master's.`,
      evidence: holders.map(({ address }) =>
        fact(master, `${master.address} continues the history of ${address}`, false, 'INFO replication'),
      ),
      commands: [
        advice(
          `Before you restore the link or restart anything, run BGSAVE at ${enumerated(addressesOf(holders))}, and copy the file to a safe place.`,
        ),
      ],
      explains: [],
    };
  }
}

/** Marks the steps that would restore the link of such a replica as a loss. */
export function withResyncWarnings(
  observations: readonly Observation[],
  { groups }: AssessmentContext,
): Observation[] {
  const endangered = new Set(
    groups.flatMap((group) => (endangeredReplicas(group).length > 0 ? addressesOf(serversOf(group)) : [])),
  );
  return observations.map((observation) => {
    const { code, setting, members, commands } = observation;
    const isAboutLink =
      code === 'broken-replication' || (code === 'passwords-differ' && !OTHER_LOGINS.includes(setting));
    const changesAnything = commands.some(({ action }) => action?.effect !== 'inspects');
    if (!isAboutLink || !changesAnything || !members.some((address) => endangered.has(address)))
      return observation;
    const warning = advice('The repair loses every key that only a disconnected replica has.');
    return { ...observation, commands: [warning, ...commands.map(discarding)] };
  });
}

function discarding(step: Step): Step {
  return step.kind === 'command' && step.action.effect === 'repairs'
    ? { ...step, action: { ...step.action, effect: 'discards' } }
    : step;
}

/** A durable replica refuses a master that lacks its writes, and a guard that has noticed the loss has its own finding. */
function endangeredReplicas({ master, replicas, limits }: Group): Server[] {
  if (limits.membersOnly || master.response?.info.get('role') !== 'master') return [];
  return replicas.filter(
    (replica) =>
      replica.response?.info.get('master_link_status') === 'down' &&
      replica.info.get('empty_master') !== 'refused' &&
      !replica.info.has('resync_blocked') &&
      keyCount(replica.info, 'keys') > 0 &&
      !continuesHistory(master, replica) &&
      (keyCount(replica.info, 'keys') > keyCount(master.info, 'keys') || hasRestartedSince(master, replica)),
  );
}

function continuesHistory({ info }: Server, replica: Server): boolean {
  const id = replica.info.get('master_replid');
  const offset = numberIn(replica.info, 'master_repl_offset') ?? Infinity;
  return (
    id === info.get('master_replid') ||
    (id === info.get('master_replid2') && offset < (numberIn(info, 'second_repl_offset') ?? 0))
  );
}

function hasRestartedSince(master: Server, replica: Server): boolean {
  const downSeconds = numberIn(replica.info, 'master_link_down_since_seconds') ?? -1;
  return (
    downSeconds >= 0 &&
    (numberIn(master.info, 'uptime_in_seconds') ?? Infinity) <= downSeconds + ROUNDING_SECONDS
  );
}
