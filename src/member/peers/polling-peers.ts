/**
 * The adapter for members and proxies of 0.4.0, which have no streams. Their poll is a request without `subscribes`, and gets the usual answer.
 * They poll again when the stamp in a request changes, and use a connection of its own for the machine heartbeat.
 */
import type { Connection, Network } from '../../base/platform/platform.js';
import { encodeCommand } from '../../base/resp/command-writer.js';
import { addressOf, type MemberName } from '../model/member-list.js';
import type { Report } from '../model/report.js';
import { routingOf, type Routing } from '../model/routing.js';
import type { HeartbeatListener } from './machine-heartbeat.js';
import { commandOf, type PeerRequest } from './protocol.js';

/** Asks for a connection that carries only the machine heartbeat. */
export function isHeartbeatOnly(request: PeerRequest): boolean {
  return request.wantsPulse === true && request.subscribes === undefined;
}

/** The routing in the answer of a member that does not push. */
export function polledRouting(report: Report): Routing {
  return routingOf(report, [report], false);
}

/** Any bytes are a heartbeat. After a refusal the member ends the connection. */
export function connectForHeartbeat(
  network: Network,
  name: MemberName,
  request: PeerRequest,
  listener: HeartbeatListener,
): Connection {
  const command = commandOf({ ...request, sender: null, subscribes: undefined, wantsPulse: true });
  const connection = network.connect(
    addressOf(name, 'peers'),
    {},
    {
      onConnect: () => connection.write(encodeCommand(command)),
      onData: () => listener.onHeartbeat(),
      onDrain: () => undefined,
      onEnd: () => listener.close(),
      onClose: () => listener.close(),
    },
  );
  return connection;
}
