/** Makes a bare server follow the rules of one under `vedette serve`. */
import type { Administration } from '../../src/engine/server/administration-hooks.js';
import { MEMBER_PROCESS_BYTES } from '../../src/instance/administration/member-protocol.js';

export const PASSIVE_MEMBER: Administration = {
  isOpenToClients: true,
  reservedBytes: MEMBER_PROCESS_BYTES,
  intercept: () => false,
  hides: () => false,
  acknowledge: (_client, _kind, _names, writeReply) => writeReply(),
};
