/** The arguments of a discovery's constructor. */
import { NodeNetwork } from '../base/platform/node/network.js';
import { NodeTimers } from '../base/platform/node/timers.js';
import type { ClientPlatform } from './connection.js';

export type DiscoveryArguments<Options> = [options: Options] | [platform: ClientPlatform, options: Options];

/** The platform and the options. Without a platform, a discovery uses the network and the timers of this machine. */
export function platformAndOptions<Options>(args: DiscoveryArguments<Options>): [ClientPlatform, Options] {
  if (args.length === 2) return args;
  return [{ network: new NodeNetwork(), timers: new NodeTimers() }, args[0]];
}
