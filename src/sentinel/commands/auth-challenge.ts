/** SENTINEL CHALLENGE, with which another sentinel checks this one before it logs in (peer-authentication.ts). So it needs no login itself. */
import { writeBulks } from '../../base/resp/reply-sink.js';
import type { CommandSpec } from '../../engine/server/dispatch/command.js';
import { toNodeId } from '../../failover/node-ids.js';
import type { Sentinel } from '../sentinel.js';

export function challengeSubcommand({ peerLogins }: Sentinel): CommandSpec {
  return {
    name: 'challenge',
    syntax: 'master-name sentinel-id username host port:integer nonce blinded-password',
    summary: 'Proves to another sentinel that this one has their password.',
    since: '2.8.4',
    group: 'sentinel',
    arity: 9,
    flags: ['admin', 'no_auth'],
    handler: ({ reply }, request) => {
      const [masterName, id, user, host, port, nonce, blinded] = request.texts(2);
      const challenge = {
        masterName,
        challengerId: toNodeId(id),
        user,
        host,
        port: Number(port),
        nonce,
        blinded,
      };
      const response = peerLogins.respondToChallenge(challenge);
      if ('refusal' in response) reply.error(response.refusal);
      else writeBulks(reply, response);
    },
  };
}
