/** A cluster node without any password beside members of `vedette serve`, in virtual time. */
import type { Reply } from '../../src/client/reply.js';
import type { ServedWorld } from '../simulator/serve/served-world.js';
import { connect } from './served-calls.js';

export function startUnauthenticatedNode(
  world: ServedWorld,
  name = 'stranger',
): (...args: string[]) => Reply {
  const lines = ['cluster-enabled yes', 'protected-mode no'];
  world.components.add({ name, kind: 'server', port: 6379, lines, logLevel: 'nothing' });
  world.advance(200);
  return connect(world, name);
}

/** Sends CLUSTER MEET with the address of the first server of a member. */
export function meetMember(
  world: ServedWorld,
  stranger: (...args: string[]) => Reply,
  host: string,
  isSharded: boolean,
): Reply {
  const ports = isSharded ? ['16379', '16389'] : ['6379'];
  return stranger('CLUSTER', 'MEET', world.virtualWorld.host(host).address, ...ports);
}
