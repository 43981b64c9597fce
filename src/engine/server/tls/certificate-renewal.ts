/** Decides whether changed files may replace the ones in use. New files must not lock out peers that the old ones let in. Pure. */
import { minOf } from '../../../base/platform/arrays.js';
import type { CertificateDetails, TlsChecks } from '../../../base/platform/tls.js';
import { validityText } from './certificate-expiry.js';
import type { TlsFiles } from './files.js';
import type { CertificateUse, ServerTlsSettings, UsedCertificate } from './settings.js';

export interface RenewalRefusal {
  readonly reason: string;
  /** When the decision may change without a change of the files; Infinity: never. */
  readonly retryMs: number;
}

export interface Renewal {
  readonly current: ServerTlsSettings;
  readonly next: ServerTlsSettings;
  /** The files that `next` was made from. */
  readonly files: TlsFiles;
  /** Certificates that an operator has explicitly requested. As in Redis, their dates and signatures are not checked. */
  readonly requested: readonly CertificateUse[];
  readonly nowMs: number;
}

interface InFile {
  readonly file: string;
  readonly details: CertificateDetails;
}

/** Null if the new settings may be used. */
export function refusalToRenew(renewal: Renewal, checks: TlsChecks): RenewalRefusal | null {
  const { current, next, requested, nowMs } = renewal;
  const isValid = ({ details }: InFile): boolean =>
    details.validFromMs <= nowMs && nowMs < details.validUntilMs;
  const corruption = corruptCa(renewal) ?? wrongSignature(renewal, checks);
  if (corruption !== null) return { reason: corruption, retryMs: Infinity };
  for (const use of (['server', 'client', 'ca'] as const).filter((each) => !requested.includes(each))) {
    const [before, after] = [certificatesFor(use, current), certificatesFor(use, next)];
    const invalid = (use === 'ca' ? invalidCa : invalidInChain)(before, after, isValid);
    if (invalid === undefined) continue;
    const times = [...before, ...after].flatMap(({ details }) => [details.validFromMs, details.validUntilMs]);
    return {
      reason: validityText(invalid.file, invalid.details, nowMs),
      retryMs: minOf(times.filter((timeMs) => timeMs > nowMs)),
    };
  }
  return null;
}

/**
 * A peer needs the server's own certificate and the intermediates that lead to the CA. An invalid intermediate is accepted when the old
 * chain has one too, because peers may know another path to the CA.
 */
function invalidInChain(
  before: InFile[],
  after: InFile[],
  isValid: (each: InFile) => boolean,
): InFile | undefined {
  if (before.length === 0 || !isValid(before[0]!)) return undefined;
  return (before.every(isValid) ? after : after.slice(0, 1)).find((each) => !isValid(each));
}

/** Bundles often contain expired CAs. One of them matters if it replaces a valid one, or if no valid one is left. */
function invalidCa(
  before: InFile[],
  after: InFile[],
  isValid: (each: InFile) => boolean,
): InFile | undefined {
  const validSubjects = (all: InFile[]): Set<string> =>
    new Set(all.filter(isValid).map(({ details }) => details.subject));
  const [wereValid, areValid] = [validSubjects(before), validSubjects(after)];
  if (wereValid.size > 0 && areValid.size === 0) return after[0];
  return after.find(({ details: { subject } }) => wereValid.has(subject) && !areValid.has(subject));
}

/** A CA in `tls-ca-cert-dir` may be deleted, but it must not get lost because its file is unreadable or corrupt. */
function corruptCa({ current, next, files }: Renewal): string | null {
  const usesDirectory = current.certificates.some(
    ({ use, file }) => use === 'ca' && file.startsWith(`${files.directory}/`),
  );
  if (files.directoryProblem !== null && usesDirectory) return files.directoryProblem;
  const wasInUse = (path: string): boolean => current.certificates.some(({ file }) => file === path);
  const corrupt = next.leftOut.find(({ file, isMissing }) => !isMissing && wasInUse(file));
  return corrupt === undefined ? null : `${corrupt.file}: ${corrupt.reason}`;
}

/** A certificate with a changed character can often be read, but its signature does not fit any more. */
function wrongSignature({ current, next, requested }: Renewal, checks: TlsChecks): string | null {
  const known = new Set(flatten(current.certificates).map(({ details }) => details.pem));
  const all = flatten(next.certificates);
  const unrequested = flatten(next.certificates.filter(({ use }) => !requested.includes(use)));
  const wrong = unrequested.find(({ details }) => {
    if (known.has(details.pem)) return false;
    const issuers = all.map((each) => each.details).filter(({ subject }) => subject === details.issuer);
    return checks.hasWrongSignature(details, issuers);
  });
  if (wrong === undefined) return null;
  return `The certificate in ${wrong.file} (${wrong.details.subject}) does not have the signature of its issuer.`;
}

function certificatesFor(wanted: CertificateUse, { certificates }: ServerTlsSettings): InFile[] {
  return flatten(certificates.filter(({ use }) => use === wanted));
}

function flatten(used: readonly UsedCertificate[]): InFile[] {
  return used.flatMap(({ file, details, further }) =>
    [details, ...further].map((each) => ({ file, details: each })),
  );
}
