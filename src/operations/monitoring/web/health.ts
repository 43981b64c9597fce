/** The health checks: 200 or 503, with the reason as text. Pure. */
import { parseMemorySize } from '../../../base/config/memory-units.js';
import type { Status } from '../model/status.js';

/** @param check the part of the path behind `/health/` */
export function healthOf(
  status: Status,
  check: string,
  query: URLSearchParams,
): [status: number, reason: string] {
  if (check === 'failover') {
    const name = query.get('name');
    const verdict = status.groups.find((group) => group.name === name)?.verdict;
    if (name === null) return [status.health === 'healthy' ? 200 : 503, status.summary];
    return [verdict?.health === 'healthy' ? 200 : 503, verdict?.text ?? 'No such master is known.'];
  }
  if (check !== 'master' && check !== 'replica') return [404, 'The checks are master, replica and failover.'];
  const address = query.get('member');
  if (address === null) return [400, 'Name the member: ?member=HOST:PORT'];
  const lag = query.get('lag');
  const isTime = lag !== null && /^\d+s$/.test(lag);
  const limit = lag === null ? Infinity : isTime ? parseInt(lag) : parseMemorySize(lag);
  if (!(limit >= 0) || lag === '') return [400, 'The lag is a size such as 1mb, or a time such as 5s.'];
  const member = status.members.find((each) => each.address === address);
  const group = status.groups.find(({ name }) => name === member?.group);
  if (member === undefined || group === undefined) return [503, 'It is not a server of any group.'];
  if (member.state !== 'up') return [503, `It is ${member.state}.`];
  if (check === 'master') {
    if (group.master !== address) return [503, `The master is ${group.master}.`];
    return group.verdict.outage === null
      ? [200, 'It is the master.']
      : [503, `It accepts no writes: ${group.verdict.outage}.`];
  }
  if (member.role !== 'replica' || member.disagreement !== null)
    return [503, 'It is not a replica of the master.'];
  const behind = (isTime ? member.lagSeconds : member.lagBytes) ?? Infinity;
  return behind <= limit
    ? [200, 'It is a replica.']
    : [503, `Its lag is ${behind === Infinity ? 'unknown' : behind}.`];
}
