/** Finds the members of a group from the names that the operator has given, although the members with these names may hang. */
import { addressIn, splitAddress, type Fields } from '../../../client/printable-text.js';
import { TopologySurvey } from '../../../operations/monitoring/reading/topology-survey.js';
import { parseDurableReport } from '../../../sentinel/instances/durable-mode-info.js';
import { ServeError } from '../../../member/model/errors.js';
import { isMemberName, nameAt, type MemberName } from '../../../member/model/member-list.js';
import type { Report } from '../../../member/model/status-report.js';
import type { MemberClient } from './member-client.js';
import { targetOfMembers } from '../../../operations/monitoring/reading/member-probe-target.js';

/**
 * Returns the report of the first member that responds, and those of its peers.
 * @throws ServeError, which names all members that were tried
 */
export async function firstReports(
  access: MemberClient,
  names: readonly MemberName[],
  timeoutMs: number,
): Promise<Report[]> {
  try {
    return await fromAny(access, names);
  } catch (error) {
    if (!(error instanceof ServeError) || error.code !== 'NO_ANSWER') throw error;
    const found = await Promise.all(
      [false, true].map((isCluster) => knownToComponents(access, names, isCluster, timeoutMs)),
    );
    const peers = [...new Set(found.flat())].filter((name) => !names.includes(name));
    if (peers.length === 0) throw error;
    return fromAny(access, peers).catch(() => Promise.reject(error));
  }
}

async function fromAny(access: MemberClient, names: readonly MemberName[]): Promise<Report[]> {
  try {
    return await Promise.any(names.map((name) => access.fetchAllReports(name)));
  } catch (error) {
    if (!(error instanceof AggregateError)) throw error;
    const errors = error.errors as unknown[];
    const silences = errors.filter(
      (each): each is ServeError => each instanceof ServeError && each.code === 'NO_ANSWER',
    );
    if (silences.length < errors.length) throw errors.find((each) => !silences.includes(each as ServeError));
    throw new ServeError('NO_ANSWER', silences.map(({ message }) => message).join('; '));
  }
}

/** The members that these members' servers and Sentinel ports know. A server responds even while its member process hangs. */
async function knownToComponents(
  { machine, credentials }: MemberClient,
  names: readonly MemberName[],
  isCluster: boolean,
  timeoutMs: number,
): Promise<MemberName[]> {
  const target = targetOfMembers({ names, witnesses: [], isCluster }, credentials);
  const survey = new TopologySurvey(machine, { ...target, timeoutMs });
  try {
    const seeds = [...survey.probes.values()];
    await Promise.all(seeds.map((probe) => probe.read()));
    return seeds.flatMap(({ reading }) => [
      ...(reading?.kind === 'server' && reading.response !== null ? peersIn(reading.response.info) : []),
      ...(reading?.response?.masters ?? [])
        .flatMap(({ sentinels }) => sentinels)
        .map((fields) => nameAt(splitAddress(addressIn(fields)), 'sentinel')),
      ...[...(reading?.response?.cluster?.nodes.values() ?? [])].flatMap(({ address, hostname }) =>
        address === null ? [] : [nameAt({ host: hostname ?? address.host, port: address.port }, 'clients')],
      ),
    ]);
  } finally {
    survey.close();
  }
}

function peersIn(info: Fields): MemberName[] {
  const replicas = parseDurableReport(info)?.replicas;
  if (replicas === undefined) return [];
  const masters = info.has('master_host')
    ? [splitAddress(addressIn(info, 'master_host', 'master_port'))]
    : [];
  return [...masters, ...replicas].map((address) => nameAt(address, 'server')).filter(isMemberName);
}
