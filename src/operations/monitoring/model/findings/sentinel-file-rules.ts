/** Findings about common mistakes in `sentinel.conf`. */
import { leadsToOwnMachine } from '../../../../base/platform/numeric-address.js';
import { listed } from '../../format.js';
import { addressIn, partsOf } from '../../reading/member-text.js';
import { isLocalReplica, viewOf } from '../sentinel-views.js';
import { compareAddresses } from '../topology.js';
import type { Observation, Rule, Scene } from './rule.js';
import { advice } from './shell.js';

export const SENTINEL_FILE_RULES: readonly Rule[] = [loopbackMasters, copiedFiles];

export function isLoopback(address: string): boolean {
  return leadsToOwnMachine(partsOf(address).host);
}

function* loopbackMasters({ groups }: Scene): Iterable<Observation> {
  for (const { name, master, voters, electors } of groups) {
    if (electors !== 'sentinels') continue;
    for (const sentinel of voters) {
      const view = viewOf(sentinel, name);
      if (view === undefined || !isLoopback(view.master)) continue;
      const isAlias =
        addressIn(view.fields) !== master.address &&
        master.id !== '' &&
        view.fields.get('runid') === master.id;
      const isReplica =
        isLocalReplica(view.fields) && [master, ...voters].some(({ address }) => !isLoopback(address));
      if (!isAlias && !isReplica && view.replicas.every((fields) => isLoopback(addressIn(fields)))) continue;
      const address =
        (isAlias || isReplica) && !isLoopback(master.address)
          ? master.address
          : 'an address of the master that all machines reach';
      yield {
        code: 'loopback-address',
        severity: isReplica ? 'at-risk' : 'advice',
        title: 'A sentinel knows the master by a loopback address',
        members: [sentinel.address],
        reason: `It sends clients to ${view.master}, which ${isReplica ? 'is a replica on its own machine' : 'other machines cannot use'}, and it does not vote with sentinels that know ${name} by another address.`,
        commands: [
          advice(
            `Stop it, put ${address} into the line "sentinel monitor ${name}" of its file, and start it again.`,
          ),
        ],
      };
    }
  }
}

/** Vedette's sentinels report others with their id. Stock ones are noticed only if this program asks both. */
function* copiedFiles({ readings, topology }: Scene): Iterable<Observation> {
  const sentinels = [...readings.byAddress.values()].filter(({ kind }) => kind === 'sentinel');
  for (const { id, address } of topology.sentinels) {
    const holders = sentinels.filter(({ answer }) => id !== '' && answer?.id === id);
    const processes = new Map(holders.map((each) => [each.answer?.info.get('run_id'), each.address]));
    const reported = holders.flatMap(
      ({ answer }) => answer?.info.get('sentinel_duplicates')?.split(',') ?? [],
    );
    if (processes.size < 2 && reported.length === 0) continue;
    const addresses = [...new Set([...processes.values(), ...reported])].sort(compareAddresses);
    yield {
      code: 'copied-sentinel-file',
      severity: 'at-risk',
      title: 'Sentinels have the same id',
      members: [address],
      reason: `${listed(addresses)} count as one voter, because a sentinel.conf was copied with its generated lines.`,
      commands: [
        advice(
          'Stop all but one of them, remove the lines "sentinel myid" and "sentinel known-sentinel" from their files, and start them again.',
        ),
      ],
    };
  }
}
