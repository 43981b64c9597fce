/** Sends a command that is not replicated to the nodes that no lane has reached, each on a short connection with the client's login. */
import { formatAddress, sameAddress, type HostAndPort } from '../../../client/address.js';
import { ClientConnection } from '../../../client/connection.js';
import { reasonOf } from '../../../client/errors.js';
import { ReplyError } from '../../../client/reply.js';
import type { ShardResponse, MultiStepCommand } from './multi-step-command.js';

const TIMEOUT_MS = 2000;

/** @param then gets the nodes at which the command has failed, with the reasons */
export function sendToOtherNodes(
  job: MultiStepCommand,
  responses: readonly ShardResponse[],
  then: (failures: [place: string, error: string][]) => void,
): void {
  const { context, map, lanes } = job.routing;
  const reached = responses.flatMap(({ lane }) => lane?.shard.server.address ?? []);
  const others = [...map.nodes.values()].filter(
    ({ address }) => !reached.some((each) => sameAddress(each, address)),
  );
  const given = lanes.identity.login;
  const login = given === null ? [] : (context.settings.renewLogin?.(given) ?? given);
  const failures: [string, string][] = [];
  let missing = others.length;
  if (missing === 0) return then(failures);
  const end = (address: HostAndPort, problem: string | null): void => {
    if (problem !== null) failures.push([formatAddress(address), problem]);
    if (--missing === 0) job.later(() => then(failures))();
  };
  const request = (address: HostAndPort): void => {
    const connection = new ClientConnection(context.platform, {
      address,
      username: login.at(-2),
      password: login.at(-1),
      connectTimeoutMs: TIMEOUT_MS,
      callTimeoutMs: TIMEOUT_MS,
    });
    connection.ask(job.args, (error, reply) => {
      const failure = error ?? (reply instanceof ReplyError ? reply : null);
      connection.close();
      end(address, failure === null ? null : reasonOf(failure));
    });
  };
  for (const node of others)
    map.confirm(node, (problem) => (problem === null ? request(node.address) : end(node.address, problem)));
}
