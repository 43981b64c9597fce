/** The interface of the cluster manager's subcommands, and the parsing of node addresses. */
import { ClusterManagerError } from '../errors.js';
import { parseNodeAddress, type NodeAddress } from '../../../../client/cluster-nodes.js';
import type { ClusterSession } from '../session.js';

export interface Subcommand {
  readonly name: string;
  /** The number of arguments; a negative number is a minimum. */
  readonly arity: number;
  readonly synopsis: string;
  /** The options without `--cluster-`, for `help`. */
  readonly options: readonly string[];
  /** Resolves to true for exit status 0 and false for 1. @throws ClusterManagerError for exit status 1 as well */
  run(session: ClusterSession, args: readonly string[]): Promise<boolean>;
}

/** The synopsis of subcommands that accept any node of the cluster. */
export const ANY_NODE = '<host:port> or <host> <port> - separated by either colon or space';

const INVALID_ADDRESS =
  '[ERR] Invalid arguments: you need to pass either a valid address (ie. 120.0.0.1:7000) or space separated IP and ' +
  'port (ie. 120.0.0.1 7000)';

/** Parses `host:port`, or host and port as two arguments. @throws ClusterManagerError for anything else */
export function readAddress(args: readonly string[]): NodeAddress {
  const [first = '', second] = args;
  const address = parseNodeAddress(second === undefined ? first : `${first}:${second}`);
  if (address === null || address.host === '' || address.port === 0 || address.port > 65535)
    throw new ClusterManagerError(INVALID_ADDRESS, 'errors');
  return address;
}
