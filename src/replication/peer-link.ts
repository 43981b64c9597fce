/** Connections on which this server sends commands to other servers of its group, and to its sentinels. */
import { CommandLink, type ReplyCallback } from '../client/command-link.js';
import type { Address } from '../base/platform/platform.js';
import type { Server } from '../engine/server/server.js';

export function openLink({ config, tls }: Server, address: Address, onClose: () => void): CommandLink {
  const sourceAddress = config.values['bind-source-addr'];
  return new CommandLink(tls.replicationNetwork, address, sourceAddress === '' ? {} : { sourceAddress }, {
    onConnect: () => undefined,
    onClose,
  });
}

/** Opens a link and logs in as a replica does. `onLogin` gets the reply to AUTH, if there is a password. */
export function openPeerLink(
  server: Server,
  address: Address,
  onClose: () => void,
  onLogin: ReplyCallback | null = null,
): CommandLink {
  const { masteruser, masterauth } = server.config.values;
  const link = openLink(server, address, onClose);
  if (masterauth !== '') link.send(['AUTH', ...(masteruser === '' ? [] : [masteruser]), masterauth], onLogin);
  return link;
}
