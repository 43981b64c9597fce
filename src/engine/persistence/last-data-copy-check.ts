import type { Server } from '../server/server.js';

/** Whether no other server would give back the writes that this server's files have lost. */
export function hasOnlyCopy({ ports, role }: Pick<Server, 'ports' | 'role'>): boolean {
  return role === 'master' && !ports.replication.restoresLostWrites();
}
