/** Puts a proxy or an address translation between the data servers, so that each one sees all others at one address. */
import type { Scene } from '../run/scene.js';
import { SERVER_PORT } from '../world/simulated-sentinels.js';
import type { Undo } from './fault.js';

const ADDRESSES = {
  /** A gateway that forwards no connection in the other direction. */
  nat: { peerAddress: '10.255.0.1' },
  /** A proxy on the server's own machine. */
  sidecar: { peerAddress: '127.0.0.1', ownAddress: '127.0.0.1' },
} as const;

export type AddressSharer = keyof typeof ADDRESSES;

export function shareAddress({ world }: Scene, by: AddressSharer): Undo {
  const { network } = world.virtualWorld;
  const names = world.members.filter(({ kind }) => kind === 'server').map(({ name }) => name);
  const remove = network.sharedAddresses.add({ names, port: SERVER_PORT, ...ADDRESSES[by] });
  network.cut(names, names);
  return () => {
    remove();
    network.cut(names, names);
  };
}
