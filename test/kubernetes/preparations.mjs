/** The inputs of a release that are made on this machine: the released chart, and a certificate. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { run } from './namespace.mjs';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
export const CHART = join(ROOT, 'charts', 'vedette');

/** Unpacks the chart of a commit, and resolves to its folder. Older charts link to files in conf/. */
export async function chartOf(commit, folder) {
  const archive = join(folder, 'chart.tar');
  await run('git', ['-C', ROOT, 'archive', '--output', archive, commit, 'charts', 'conf']);
  await run('tar', ['-xf', archive, '-C', folder]);
  return join(folder, 'charts', 'vedette');
}

/** Resolves to the content of a Secret as cert-manager writes it. */
export async function certificateFor(hosts, folder) {
  const path = (name) => join(folder, name);
  const make = (name, ...flags) =>
    run('openssl', [
      ...['req', '-x509', '-newkey', 'rsa:2048', '-nodes', '-days', '30', '-subj', `/CN=${name}`],
      ...['-keyout', path(`${name}.key`), '-out', path(`${name}.crt`), ...flags],
    ]);
  await make('ca');
  await make(
    'tls',
    ...['-CA', path('ca.crt'), '-CAkey', path('ca.key'), '-addext', 'basicConstraints=CA:FALSE'],
    ...['-addext', `subjectAltName=${hosts.map((host) => `DNS:${host}`).join()}`],
  );
  return Object.fromEntries(
    ['tls.crt', 'tls.key', 'ca.crt'].map((name) => [name, readFileSync(path(name), 'utf8')]),
  );
}
