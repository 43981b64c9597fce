/** What a migration knows about one server of its source. */
import type { HostAndPort } from '../../../client/address.js';
import type { NodeView } from '../../../client/cluster-nodes.js';
import type { InfoFields } from '../../../client/info.js';
import type { Args } from '../../backup/taking/source-connections.js';

/** The values of the two directives that the fence changes. */
export type WriteSettings = readonly [minReplicas: string, maxLagSeconds: string];

/** The rules of each user by its name, as ACL LIST has them. */
export type Users = ReadonlyMap<string, Args>;

export interface SourceServer {
  readonly address: HostAndPort;
  readonly name: string;
  readonly info: InfoFields;
  /** Null if the server refuses CONFIG GET. */
  readonly settings: WriteSettings | null;
  /** Null if the server has no ACL, or does not show it. */
  readonly users: Users | null;
  /** The user of this process. */
  readonly login: string;
  /** Whether the server has an ACL file, whose users CONFIG REWRITE does not save. */
  readonly hasAclFile: boolean;
  /** The server's view of the cluster; empty outside a cluster. */
  readonly nodes: readonly NodeView[];
  /** Whether a member of `vedette serve` manages the server. A master's settings then reach all members, and survive restarts. */
  readonly isManaged: boolean;
}
