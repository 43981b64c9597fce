/** Makes a bare server follow the rules of one under `vedette serve`. */
import { SELF_ADMINISTERED, type AdministrationPort } from '../../src/engine/server/administration-port.js';
import { MEMBER_POLICY } from '../../src/instance/administration/member-policy.js';

export const PASSIVE_MEMBER: AdministrationPort = {
  ...SELF_ADMINISTERED,
  policy: MEMBER_POLICY,
  isOpenToClients: true,
};
