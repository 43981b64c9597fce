/** What the controllers of a member share. */
import type { Proxy } from '../../proxy/proxy.js';
import type { ConfigFileUsers } from '../access/config-file-users.js';
import type { ConfigLedger } from '../access/config-ledger.js';
import type { MemberName } from '../model/member-list.js';
import type { ConfigurationInputs } from '../components/configuration.js';
import type { ComponentContext } from '../components/server-process.js';

export interface ControllerContext extends ComponentContext {
  readonly ledger: ConfigLedger;
  readonly fileUsers: ConfigFileUsers;
  /** Null for a witness. */
  proxy(): Proxy | null;
  configurationInputs(): ConfigurationInputs;
  lastResponseAtMs(name: MemberName): number | null;
}
