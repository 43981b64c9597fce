/** Directives for TLS. */

import { isNumericAddress } from '../../platform/ip-address.js';
import { nameListError, splitNames } from '../../platform/tls.js';
import type { DirectiveTable } from '../directive.js';
import { INT_MAX, choice, integer, optionalText, yesNo } from '../value-types.js';

const file = { appliesAgain: true } as const;

export const tlsDirectives = {
  'tls-port': integer({ default: 0, min: 0, max: 65535 }),
  'tls-cluster': yesNo(false),
  'tls-replication': yesNo(false),
  'tls-auth-clients': choice(['no', 'yes', 'optional'], 'yes'),
  'tls-cert-file': optionalText(file),
  'tls-key-file': optionalText(file),
  'tls-key-file-pass': optionalText({ sensitive: true }),
  'tls-client-cert-file': optionalText(file),
  'tls-client-key-file': optionalText(file),
  'tls-client-key-file-pass': optionalText({ sensitive: true }),
  'tls-dh-params-file': optionalText(file),
  'tls-ca-cert-file': optionalText(file),
  'tls-ca-cert-dir': optionalText(file),
  'tls-expected-peer-name': optionalText({ check: expectedNamesError }),
  'tls-protocols': optionalText(),
  'tls-ciphers': optionalText(),
  'tls-ciphersuites': optionalText(),
  'tls-prefer-server-ciphers': yesNo(false),
  'tls-session-caching': yesNo(true),
  'tls-session-cache-size': integer({ default: 20480, min: 0, max: INT_MAX }),
  'tls-session-cache-timeout': integer({ default: 300, min: 0, max: INT_MAX }),
} satisfies DirectiveTable;

export function expectedNamesError(list: string): string | null {
  if (list === '') return null;
  return splitNames(list).some(isNumericAddress)
    ? 'accepts DNS names only, and no IP address'
    : nameListError(list);
}
