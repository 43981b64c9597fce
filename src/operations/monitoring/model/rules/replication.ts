/** Rules about the link of a replica to its master, and about the settings that it needs. */
import { enumerated } from '../../../../base/text/format.js';
import { addressIn, listedReplicas, numberIn } from '../../../../client/printable-text.js';
import { UPGRADE_STEP } from '../../../../failover/protocol-version.js';
import { PASSWORD } from '../advice/advice-writer.js';
import { advice, withSentence } from '../advice/step.js';
import { replicaLogin } from '../facts/logins.js';
import { fact } from '../facts/observed-fact.js';
import { equalPassword } from '../failover-risks.js';
import { isGettingData } from '../replica-ranking-inputs.js';
import { allServers, numberSetting, serversOf, settingOf, type Group, type Server } from '../topology.js';
import { lacksReplicas } from '../write-availability.js';
import type { AssessmentContext, Explanations, JudgedGroup } from './rule.js';
import { effectsAt, type FindingRef } from './finding-references.js';

const REPLICATION_COMMANDS = ['psync', 'replconf', 'sync'];
/** A refused replica tries again each second. */
const MAX_RETRY_GAP_MS = 5000;
/** One or two failed logins are a typo. */
const MIN_REPEATED_LOGINS = 3;

export function* brokenReplication(
  { replicas, verdict }: JudgedGroup,
  { adviceWriter }: AssessmentContext,
): Explanations {
  if (verdict.outage !== null) return;
  for (const replica of replicas) {
    const info = replica.response?.info;
    if (info?.get('role') !== 'slave' || replica.isLinked || info.get('master_sync_in_progress') === '1')
      continue;
    const cause = info.get('master_link_problem_reason')?.replace(/\.$/, '');
    yield {
      title: 'A replica has no link to its master',
      members: [replica.address],
      reason:
        cause === undefined
          ? "It gets no new writes. Its log or the master's has the cause."
          : `It gets no new writes, and reports "${cause}".`,
      commands: [adviceWriter.at(replica, 'INFO', 'replication')],
      causedBy: [
        replica.disagreement === null || replica.response?.cluster
          ? { address: replica.address, codes: ['passwords-differ'], setting: 'masterauth' }
          : { address: replica.address, codes: ['disagreement'] },
      ],
    };
  }
}

/** A restart would start the load or the resynchronization again. */
export function* syncingReplicas({ replicas, verdict }: JudgedGroup): Explanations {
  for (const replica of verdict.outage === null ? replicas.filter(isGettingData) : [])
    yield {
      title: `A replica is ${replica.info.get('master_sync_in_progress') === '1' ? 'copying the' : 'loading its'} data`,
      members: [replica.address],
      reason: 'It is not in sync until that has finished.',
      commands: [advice('Wait, and check again. If it keeps starting over, see its log for the cause.')],
      explains: effectsAt([replica], 'broken-replication'),
    };
}

/** Clients use the master's password now, so the master's is the right one. */
export function* differentPasswords(
  { master, replicas }: Group,
  { adviceWriter }: AssessmentContext,
): Explanations {
  const password = settingOf(master, 'requirepass');
  for (const replica of replicas) {
    if (password === null || (settingOf(replica, 'requirepass') ?? password) === password) continue;
    yield {
      title: "A replica's requirepass differs from the master's",
      members: [replica.address],
      reason: 'After a failover to it, clients and replicas would need another login than now.',
      evidence: [
        fact(replica, `${replica.address} has the requirepass of ${master.address}`, false, 'CONFIG GET'),
      ],
      commands: [equalPassword(replica, master, adviceWriter)],
      setting: 'requirepass',
    };
  }
}

export function* wrongMasterauth(group: Group, { adviceWriter }: AssessmentContext): Explanations {
  const { master, replicas } = group;
  for (const server of replicas.length === 0 ? [] : serversOf(group)) {
    const login = replicaLogin(server, master);
    const isSet = Boolean(settingOf(server, 'masterauth'));
    const isUnlinked = server.info.get('master_link_status') === 'down';
    // A master without a password replies to AUTH with an error.
    const isNeedless =
      isSet &&
      isUnlinked &&
      settingOf(server, 'masteruser') === '' &&
      master.response?.checks.rights?.users?.get('default')?.needsPassword === false;
    if (login.value !== false && !isNeedless) continue;
    const role = server === master ? 'master' : 'replica';
    const result =
      server === master
        ? 'It could not follow a new master after a failover.'
        : isUnlinked
          ? 'The master refuses its login, so it gets no writes.'
          : 'Its link still works, but the master would refuse its next login.';
    yield {
      title: isNeedless
        ? 'A replica has a masterauth, but its master has no password'
        : `A ${role} has ${isSet ? 'a wrong masterauth or masteruser' : 'no masterauth'}`,
      members: [server.address],
      reason: result,
      evidence: [isNeedless ? { ...login, value: false } : login],
      commands: isNeedless
        ? [adviceWriter.set(server, 'masterauth', '')]
        : [
            withSentence(
              'Give every server the password for replication as its masterauth.',
              adviceWriter.set(server, 'masterauth', PASSWORD.word),
            ),
          ],
      setting: 'masterauth',
    };
  }
}

/** The findings about a master that lacks the replicas which it refuses. */
function effectsOfRefusal({ master, replicas }: Group): FindingRef[] {
  const unlinked = replicas.filter(({ isLinked }) => isLinked === false);
  return [
    ...effectsAt([master], 'no-replica'),
    ...effectsAt(lacksReplicas(master) ? [master] : [], 'master-down'),
    ...effectsAt(unlinked, 'broken-replication'),
  ];
}

export function* deniedReplication(group: Group, { adviceWriter }: AssessmentContext): Explanations {
  const { master } = group;
  const rejection = master.response?.checks.rights?.rejections.find(
    ({ reason, object }) => reason === 'command' && REPLICATION_COMMANDS.includes(object),
  );
  if (rejection === undefined) return;
  const { user } = rejection;
  yield {
    title: "The replicas' ACL user lacks +psync or +replconf",
    members: [master.address],
    reason: `The master denies the replication commands of the user ${user}.`,
    evidence: [fact(master, `${master.address} lets ${user} replicate`, false, 'ACL LOG')],
    commands: [
      advice('Grant them, also in the ACL file or the configuration of each server:'),
      adviceWriter.change(master, 'ACL', 'SETUSER', user, '+ping', '+psync', '+replconf'),
    ],
    explains: effectsOfRefusal(group),
  };
}

/** Neither a master nor its sentinels list a replica that has never logged in. */
export function* refusedUnknownReplicas(
  { master, replicas, voters }: Group,
  { readings }: AssessmentContext,
): Explanations {
  const { response } = master;
  if (response === null || replicas.some((replica) => replicaLogin(replica, master).value !== true)) return;
  const common = { members: [master.address], explains: effectsAt([master], 'no-replica') };
  const failedLogins = (response.checks.rights?.rejections ?? []).filter(
    ({ reason, count }) => reason === 'auth' && count >= MIN_REPEATED_LOGINS,
  );
  const areSentinelsIn =
    readings.mode === 'cluster' || (response.checks.rights?.subscribers?.length ?? 0) >= voters.length;
  if (response.atMs - (response.syncRejectedAtMs ?? -Infinity) < MAX_RETRY_GAP_MS) {
    yield {
      ...common,
      title: response.info.has('errorstat_WRONGPASS')
        ? 'A master keeps refusing a replica, as with a wrong masterauth or masteruser'
        : 'A master keeps refusing a replica that has no masterauth',
      reason: 'The master does not list a replica before its login, so its address is unknown.',
      evidence: [fact(master, `${master.address} accepts all its replicas`, false, 'INFO commandstats')],
      commands: [
        advice('Check masterauth and masteruser at the replicas whose log shows NOAUTH or WRONGPASS.'),
      ],
    };
  } else if (failedLogins.length > 0 && areSentinelsIn) {
    const hosts = enumerated([...new Set(failedLogins.map(({ host }) => host))]);
    yield {
      ...common,
      title: 'A master keeps refusing a login, as with a wrong masterauth',
      reason: `The logins come from ${hosts}. Whether that is a replica or an application is unknown.`,
      evidence: [fact(master, `${master.address} accepts the logins from ${hosts}`, false, 'ACL LOG')],
      commands: [advice('If a replica runs there, check its masterauth and masteruser.')],
    };
  }
}

export function isTlsPort({ response }: Server, port: number | null): boolean {
  return numberIn(response?.settings, 'tls-port') === port && port !== 0;
}

export function* plainReplication(group: Group, { adviceWriter }: AssessmentContext): Explanations {
  const { master, replicas } = group;
  for (const server of serversOf(group)) {
    const port = server === master ? numberSetting(master, 'tls-port') : numberIn(server.info, 'master_port');
    const needsTls =
      server === master
        ? replicas.some((replica) => settingOf(replica, 'tls-replication') === 'yes')
        : server.info.get('master_link_status') === 'down';
    if (!needsTls || !isTlsPort(master, port) || settingOf(server, 'tls-replication') !== 'no') continue;
    yield {
      title: 'A server lacks "tls-replication yes"',
      members: [server.address],
      reason: 'It cannot replicate from the TLS port of another server.',
      evidence: [fact(server, `${server.address} replicates with TLS`, false, 'CONFIG GET')],
      commands: [adviceWriter.set(server, 'tls-replication', 'yes')],
      explains: effectsAt([server], 'broken-replication'),
    };
  }
}

export function* chainedReplicas({ master, replicas }: Group): Explanations {
  for (const replica of replicas) {
    if (replica.info.get('role') !== 'slave') continue;
    const chained = [...listedReplicas(replica.info).values()]
      .map((fields) => addressIn(fields))
      .filter((address) => !replicas.some((known) => known.address === address));
    if (chained.length === 0) continue;
    yield {
      title: 'A replica follows another replica, so the sentinels do not know it',
      members: chained,
      reason: `It replicates from ${replica.address}, and is never promoted.`,
      evidence: [fact(replica, `${replica.address} has replicas of its own`, true, 'its INFO')],
      commands: [advice(`If it should take part in failovers, let it follow ${master.address}.`)],
    };
  }
}

export function* oldReleases({ topology }: AssessmentContext): Explanations {
  const refused = allServers(topology).flatMap(
    ({ info }) => info.get('durable_old_releases')?.split(',') ?? [],
  );
  if (refused.length === 0) return;
  yield {
    title: 'A durable server runs an incompatible release',
    members: [...new Set(refused)],
    reason: `It is more than one release apart from a server that refuses it. ${UPGRADE_STEP}.`,
  };
}
