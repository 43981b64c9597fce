/**
 * Reads all certificates of a PEM text. Node stops at the first corrupt one without an error, and OpenSSL skips one whose first line is
 * corrupt. The connections that need the lost certificates would then fail.
 */
import { X509Certificate } from 'node:crypto';
import { TlsError, type TlsSettingsPart } from '../../tls.js';
import { reasonOf } from './errors.js';

const BEGIN = /^-----BEGIN ([A-Z0-9 ]+)-----$/;
/** Matches what looks like a BEGIN or END line of a block, even a mangled one. */
const BROKEN_BOUNDARY = /^[^#]*(?:---(?:BEGIN|END)|CERTIFICATE---)/;
const CERTIFICATE_LABEL = /^(?:TRUSTED |X509 )?CERTIFICATE$/;
const BASE64 = /^[A-Za-z0-9+/=\s]*$/;
const BYTE_ORDER_MARK = /^\xef\xbb\xbf/;

interface Block {
  readonly label: string;
  /** Counted from 1. */
  readonly firstLine: number;
  /** With the first and the last line. */
  readonly lines: string[];
}

/**
 * Text between the certificates, and blocks of other kinds such as keys, are left out.
 * @throws TlsError if there is no certificate, or with the line of a corrupt one
 */
export function readCertificates(part: TlsSettingsPart, pem: Buffer): X509Certificate[] {
  const certificates = blocksOf(part, pem)
    .filter(({ label }) => CERTIFICATE_LABEL.test(label))
    .map(({ firstLine, lines }) => {
      try {
        return new X509Certificate(`${lines.join('\n')}\n`);
      } catch (error) {
        const text = `the certificate at line ${firstLine} cannot be read: ${reasonOf(error as Error)}`;
        throw new TlsError('settings', text, part);
      }
    });
  if (certificates.length === 0) throw new TlsError('settings', 'there is no certificate in PEM form', part);
  return certificates;
}

function blocksOf(part: TlsSettingsPart, pem: Buffer): Block[] {
  const lines = pem.latin1Slice().replace(BYTE_ORDER_MARK, '').split('\n');
  const corruption = (text: string): TlsError => new TlsError('settings', text, part);
  const blocks: Block[] = [];
  let open: Block | null = null;
  for (const [index, rawLine] of lines.entries()) {
    const line = rawLine.trimEnd();
    if (open === null) {
      const label = BEGIN.exec(line)?.[1];
      const isCutOff = index === lines.length - 1 && line !== '' && '-----BEGIN'.startsWith(line);
      if (label !== undefined) open = { label, firstLine: index + 1, lines: [line] };
      else if (isCutOff || BROKEN_BOUNDARY.test(line))
        throw corruption(`line ${index + 1} belongs to a corrupt certificate`);
      continue;
    }
    open.lines.push(line);
    if (line === `-----END ${open.label}-----`) {
      blocks.push(open);
      open = null;
    } else if (!BASE64.test(line) && !/^(?:Proc-Type|DEK-Info):/.test(line)) {
      throw corruption(
        `line ${index + 1} does not fit into the ${open.label} that begins at line ${open.firstLine}`,
      );
    }
  }
  if (open !== null) throw corruption(`the ${open.label} that begins at line ${open.firstLine} has no end`);
  return blocks;
}
