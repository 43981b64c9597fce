/**
 * Creates a CA, and certificates signed by it for servers and clients on this machine.
 *
 * They are for tests and trials. The CA's key exists only during the call, so nobody can issue further certificates that its users accept.
 */
import { createHash, generateKeyPairSync, randomBytes, sign, type KeyObject } from 'node:crypto';
import { isIPv4, isIPv6 } from 'node:net';
import {
  bits,
  integer,
  objectId,
  octets,
  contextTagged,
  contextTaggedBytes,
  sequence,
  set,
  time,
  utf8,
  yes,
} from './der.js';

/** Both parts are in PEM form. */
export interface KeyedCertificate {
  readonly certificate: string;
  readonly key: string;
}

export interface LocalCertificates {
  /** The certificate of the CA, as PEM. */
  readonly ca: string;
  /** Also valid for the connections that a server opens to others. */
  readonly server: KeyedCertificate;
  readonly client: KeyedCertificate;
}

export interface CertificateOptions {
  readonly validFromMs: number;
  readonly validUntilMs: number;
  /** The host names and addresses of the server. Default: the loopback names and addresses. */
  readonly serverNames?: readonly string[];
}

const LOCAL_NAMES = ['localhost', '127.0.0.1', '::1'];
const SERIAL_BYTES = 16;

const IDS = {
  ecdsaWithSha256: '1.2.840.10045.4.3.2',
  commonName: '2.5.4.3',
  subjectKey: '2.5.29.14',
  keyUsage: '2.5.29.15',
  alternativeNames: '2.5.29.17',
  basicConstraints: '2.5.29.19',
  authorityKey: '2.5.29.35',
  extendedKeyUsage: '2.5.29.37',
  serverAuthentication: '1.3.6.1.5.5.7.3.1',
  clientAuthentication: '1.3.6.1.5.5.7.3.2',
} as const;

/** Bits of the key usage: `digitalSignature`; `keyCertSign` and `cRLSign`. */
const USED_FOR_CONNECTIONS = bits(Buffer.from([0x80]), 7);
const USED_FOR_CERTIFICATES = bits(Buffer.from([0x06]), 1);

interface Party {
  readonly name: string;
  readonly publicKey: KeyObject;
  readonly privateKey: KeyObject;
}

export function makeLocalCertificates(options: CertificateOptions): LocalCertificates {
  const issuerCa = newParty('Vedette local CA');
  const server = newParty('Vedette local server');
  const client = newParty('Vedette local client');
  const asServer = objectId(IDS.serverAuthentication);
  const asClient = objectId(IDS.clientAuthentication);
  return {
    ca: certificateOf(issuerCa, issuerCa, options, [
      extension(IDS.basicConstraints, sequence(yes(), integer([0])), true),
      extension(IDS.keyUsage, USED_FOR_CERTIFICATES, true),
    ]),
    server: {
      certificate: certificateOf(server, issuerCa, options, [
        extension(IDS.keyUsage, USED_FOR_CONNECTIONS, true),
        extension(IDS.extendedKeyUsage, sequence(asServer, asClient)),
        extension(IDS.alternativeNames, namesOf(options.serverNames ?? LOCAL_NAMES)),
      ]),
      key: pemOfKey(server),
    },
    client: {
      certificate: certificateOf(client, issuerCa, options, [
        extension(IDS.keyUsage, USED_FOR_CONNECTIONS, true),
        extension(IDS.extendedKeyUsage, sequence(asClient)),
      ]),
      key: pemOfKey(client),
    },
  };
}

/** Keys on the curve P-256: every TLS library has it, and such keys are made and used faster than those of RSA. */
function newParty(name: string): Party {
  return { name, ...generateKeyPairSync('ec', { namedCurve: 'prime256v1' }) };
}

function certificateOf(
  subject: Party,
  issuer: Party,
  { validFromMs, validUntilMs }: CertificateOptions,
  extensions: readonly Buffer[],
): string {
  const algorithm = sequence(objectId(IDS.ecdsaWithSha256));
  const content = sequence(
    // Version 3.
    contextTagged(0, integer([2])),
    serialNumber(),
    algorithm,
    distinguishedName(issuer),
    sequence(time(validFromMs), time(validUntilMs)),
    distinguishedName(subject),
    subject.publicKey.export({ type: 'spki', format: 'der' }),
    contextTagged(
      3,
      sequence(
        Buffer.concat(extensions),
        extension(IDS.subjectKey, octets(keyIdOf(subject))),
        extension(IDS.authorityKey, sequence(contextTaggedBytes(0, keyIdOf(issuer)))),
      ),
    ),
  );
  const signature = sign('sha256', content, issuer.privateKey);
  return pem('CERTIFICATE', sequence(content, algorithm, bits(signature)));
}

/** Random, so that no two certificates with the same name share a serial number. */
function serialNumber(): Buffer {
  const bytes = randomBytes(SERIAL_BYTES);
  // The number is positive and has no leading zeros.
  bytes[0] = 0x40 | (bytes[0]! & 0x3f);
  return integer([...bytes]);
}

function distinguishedName({ name }: Party): Buffer {
  return sequence(set(sequence(objectId(IDS.commonName), utf8(name))));
}

function extension(id: string, value: Buffer, isCritical = false): Buffer {
  return sequence(objectId(id), ...(isCritical ? [yes()] : []), octets(value));
}

function namesOf(names: readonly string[]): Buffer {
  return sequence(
    Buffer.concat(
      names.map((name) => {
        const address = addressBytes(name);
        return address === null ? contextTaggedBytes(2, Buffer.from(name)) : contextTaggedBytes(7, address);
      }),
    ),
  );
}

/** Null for a host name. */
function addressBytes(name: string): Buffer | null {
  if (isIPv4(name)) return Buffer.from(name.split('.').map(Number));
  if (!isIPv6(name)) return null;
  // A URL has the address in its usual form: hexadecimal groups, and `::` for the longest row of zeros.
  const { hostname } = new URL(`http://[${name}]`);
  const [before = [], after = []] = hostname.slice(1, -1).split('::').map(groupsOf);
  const bytes = Buffer.alloc(16);
  before.forEach((group, index) => bytes.writeUInt16BE(group, 2 * index));
  after.forEach((group, index) => bytes.writeUInt16BE(group, 2 * (8 - after.length + index)));
  return bytes;
}

function groupsOf(text: string): number[] {
  return text === '' ? [] : text.split(':').map((group) => parseInt(group, 16));
}

/** The SHA-1 of the public key's bits, as RFC 5280 proposes. */
function keyIdOf({ publicKey }: Party): Buffer {
  const { x, y } = publicKey.export({ format: 'jwk' });
  const point = [Buffer.from([4]), Buffer.from(x!, 'base64url'), Buffer.from(y!, 'base64url')];
  return createHash('sha1').update(Buffer.concat(point)).digest();
}

function pemOfKey({ privateKey }: Party): string {
  return privateKey.export({ type: 'pkcs8', format: 'pem' }).toString();
}

function pem(label: string, bytes: Buffer): string {
  const lines = bytes.toString('base64').match(/.{1,64}/g)!;
  return [`-----BEGIN ${label}-----`, ...lines, `-----END ${label}-----`, ''].join('\n');
}
