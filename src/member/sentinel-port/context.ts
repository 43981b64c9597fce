/** The components of a member that its Sentinel port uses. */
import type { HostAndPort } from '../../client/address.js';
import { ClientConnection } from '../../client/connection.js';
import type { FileUsers } from '../access/file-users.js';
import type { Ledger } from '../access/ledger.js';
import type { MemberName } from '../model/member-list.js';
import type { MemberSettings } from '../model/settings.js';
import type { InternalUser, InternalUsers } from '../model/users.js';
import type { ConfigurationInputs } from '../components/configuration.js';
import type { ComponentContext } from '../components/server-process.js';

export interface SentinelPortContext extends ComponentContext {
  readonly settings: MemberSettings;
  readonly users: InternalUsers;
  readonly ledger: Ledger;
  readonly fileUsers: FileUsers;
  configurationInputs(): ConfigurationInputs;
  lastResponseAtMs(name: MemberName): number | null;
}

/** The caller closes the connection after its request. */
export function connectAs(
  { machine, users }: SentinelPortContext,
  user: InternalUser,
  address: HostAndPort,
): ClientConnection {
  const { platform, network } = machine;
  return new ClientConnection({ timers: platform.timers, network }, { address, ...users.loginOf(user) });
}
