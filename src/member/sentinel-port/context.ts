/** The components of a member that its Sentinel port uses. */
import type { HostAndPort } from '../../client/address.js';
import { ClientConnection } from '../../client/connection.js';
import type { ConfigFileUsers } from '../access/config-file-users.js';
import type { ConfigLedger } from '../access/config-ledger.js';
import type { MemberName } from '../model/member-list.js';
import type { MemberSettings } from '../model/settings.js';
import type { InternalUser, InternalUsers } from '../model/internal-users.js';
import type { ConfigurationInputs } from '../components/configuration.js';
import type { ComponentContext } from '../components/server-process.js';

export interface SentinelPortContext extends ComponentContext {
  readonly settings: MemberSettings;
  readonly users: InternalUsers;
  readonly ledger: ConfigLedger;
  readonly fileUsers: ConfigFileUsers;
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
