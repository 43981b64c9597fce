/** SENTINEL PROVE, with which another sentinel checks this one before it logs in (peer-authentication.ts). So it needs no login itself. */
import { writeBulks } from '../../base/resp/reply-sink.js';
import type { CommandSpec } from '../../engine/server/dispatch/command.js';
import type { Sentinel } from '../sentinel.js';

export function proveSubcommand({ peerLogins }: Sentinel): CommandSpec {
  return {
    name: 'prove',
    syntax: 'master-name username host port:integer nonce',
    summary: 'Proves to another sentinel that this one has their passwords.',
    since: '2.8.4',
    group: 'sentinel',
    arity: 7,
    flags: ['admin', 'no_auth'],
    handler: ({ reply }, request) => {
      const [masterName, user, host, port, nonce] = request.texts(2);
      const digests = peerLogins.respondToChallenge({ masterName, user, host, port: Number(port), nonce });
      if (digests === null) return reply.error('ERR This sentinel does not announce that address');
      writeBulks(reply, digests);
    },
  };
}
