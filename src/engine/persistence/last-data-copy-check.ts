import type { Server } from '../server/server.js';

/** Whether no other server would give back the writes that this server's files have lost, because it is a master outside a durable group. */
export function hasOnlyCopy({ config, role }: Pick<Server, 'config' | 'role'>): boolean {
  return role === 'master' && !config.isDurable;
}
