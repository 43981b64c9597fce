/** The login with which one master authenticates at another. */
import type { Server } from '../server/server.js';
import type { Credentials } from './migrate-arguments.js';

/** Masters authenticate at each other as replicas do at their master. */
export function credentialsOf({ config }: Pick<Server, 'config'>): Credentials | null {
  const { masteruser, masterauth } = config.values;
  if (masterauth === '') return null;
  return masteruser === '' ? [masterauth] : [masteruser, masterauth];
}
