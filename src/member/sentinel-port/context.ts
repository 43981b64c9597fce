/** The components of a member that its Sentinel port uses. */
import type { HostAndPort } from '../../client/address.js';
import { ClientConnection } from '../../client/connection.js';
import type { FileUsers } from '../access/file-users.js';
import type { Ledger } from '../access/ledger.js';
import type { MemberName } from '../model/member-list.js';
import type { MemberSettings } from '../model/settings.js';
import type { User, Users } from '../model/users.js';
import type { ConfigurationFacts } from '../components/configuration.js';
import type { PartContext } from '../components/server-process.js';

export interface PortContext extends PartContext {
  readonly settings: MemberSettings;
  readonly users: Users;
  readonly ledger: Ledger;
  readonly fileUsers: FileUsers;
  configurationFacts(): ConfigurationFacts;
  answeredAtMs(name: MemberName): number | null;
}

/** Connects to a server as an internal user. The caller closes the connection after its request. */
export function connectAs(
  { machine, users }: PortContext,
  user: User,
  address: HostAndPort,
): ClientConnection {
  const { platform, network } = machine;
  return new ClientConnection({ timers: platform.timers, network }, { address, ...users.loginOf(user) });
}
