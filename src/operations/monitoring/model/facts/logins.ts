/** Facts about the logins between instances. Pure. */
import { addressIn } from '../../../../client/printable-text.js';
import { fieldsFor, isPingRefused, isReached, unverifiedSentinels, viewOf } from '../sentinel-views.js';
import { settingOf, type Group, type Peer, type Server } from '../topology.js';
import { hasRefusedNobody, refusesPing } from '../write-availability.js';
import { fact, type Fact } from './observed-fact.js';

/** A durable master refuses PING until it has enough replicas. Over slow links a sentinel learns late that this has ended. */
const MAX_ELECTION_MS = 30_000;

/** Whether a server accepts the `masteruser` and `masterauth` of a replica. */
export function replicaLogin(replica: Server, master: Server): Fact {
  const claim = `${master.name} accepts the masterauth of ${replica.name}`;
  const [own, rights] = [replica, master].map(({ response }) => response?.checks.rights);
  const [user, password] = ['masteruser', 'masterauth'].map((name) => settingOf(replica, name));
  if (user === null || password === null) return fact(master, claim, null, 'the settings cannot be read');
  if (!rights?.users || !own) {
    const required = ['', 'default'].includes(user) ? settingOf(master, 'requirepass') : null;
    return required
      ? fact(master, claim, required === password, 'CONFIG GET at both')
      : fact(master, claim, null, 'the users cannot be read');
  }
  const known = rights.users.get(user || 'default');
  const isAccepted =
    known !== undefined && (!known.needsPassword || known.passwordHashes.includes(own.masterauthHash));
  return fact(master, claim, isAccepted, 'ACL LIST and CONFIG GET');
}

export function sentinelLogin(sentinel: Peer, { name, master, replicas }: Group, server: Server): Fact {
  const claim = `${server.name} accepts the login of ${sentinel.name}`;
  const checks = sentinel.response?.checks.selfChecks.get(name) ?? [];
  const refusedReplicas = checks.filter(({ code }) => code === 'login-refused').map((check) => check.name);
  if (refusedReplicas.includes(server.address)) return fact(sentinel, claim, false, 'SENTINEL CKFAILOVER');
  const view = viewOf(sentinel, name);
  const fields = view && fieldsFor(view, server.address);
  if (view === undefined || fields === undefined)
    return fact(sentinel, claim, null, 'the sentinel does not know it');
  if (isReached(fields)) return fact(sentinel, claim, true, 'the sentinel gets replies to PING');
  const isRefusedElsewhere =
    refusedReplicas.length > 0 ||
    view.replicas.some(
      (each) =>
        isPingRefused(each) && replicas.some((one) => one.address === addressIn(each) && !refusesPing(one)),
    );
  const mayHaveLackedReplicas = server === master && master.info.has('durable_state') && !isRefusedElsewhere;
  const hasOtherReason =
    refusesPing(server) ||
    hasRefusedNobody(server) ||
    (server.response === null && server.problem?.kind !== 'denied');
  return isPingRefused(fields, mayHaveLackedReplicas ? MAX_ELECTION_MS : undefined) && !hasOtherReason
    ? fact(sentinel, claim, false, 'the sentinel gets only errors for PING')
    : fact(sentinel, claim, null, 'the sentinel gets no reply that shows it');
}

export function peerLogin(sentinel: Peer, name: string, other: Peer): Fact {
  const claim = `${other.name} accepts the login of ${sentinel.name}`;
  const view = viewOf(sentinel, name);
  if (view !== undefined && unverifiedSentinels(view).includes(other.address))
    return fact(sentinel, claim, false, "it has not proved that it has the sentinel's password");
  const fields = view?.sentinels.find((each) => each.get('runid') === other.id);
  if (fields === undefined) return fact(sentinel, claim, null, 'they do not know each other');
  if (isPingRefused(fields)) return fact(sentinel, claim, false, 'the sentinel gets only errors for PING');
  return isReached(fields)
    ? fact(sentinel, claim, true, 'the sentinel gets replies to PING')
    : fact(sentinel, claim, null, 'the sentinel gets no reply');
}
