/** A file of authorities that has only an intermediate one, as some issuers write it. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { createNodePlatform } from '../../src/base/platform/node/index.js';
import type { Listener } from '../../src/base/platform/platform.js';
import { needs } from '../support/programs.js';
import { serverSettings } from '../support/tls-settings.js';
import { RecordingHandler, until } from '../unit/base/platform/recording-handler.js';

needs('openssl');

test('an intermediate authority is trusted without its root, and its sibling is not', async () => {
  const cwd = mkdtempSync(join(tmpdir(), 'vedette-intermediate-'));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  const issue = (name: string, issuer: string | null): Buffer => {
    const own = `req -config /dev/null -x509 -newkey ed25519 -nodes -keyout ${name}.key -out ${name}.crt -subj /CN=${name}`;
    const signer = issuer === null ? '' : ` -CA ${issuer}.crt -CAkey ${issuer}.key`;
    const line = `${own} -addext basicConstraints=CA:${name !== 'leaf'}${signer}`;
    execFileSync('openssl', line.split(' '), { cwd, stdio: 'ignore' });
    return readFileSync(join(cwd, `${name}.crt`));
  };
  issue('root', null);
  const [intermediate, sibling] = [issue('intermediate', 'root'), issue('sibling', 'root')];
  const certificate = Buffer.concat([issue('leaf', 'intermediate'), intermediate]);
  const identity = { certificate, privateKey: readFileSync(join(cwd, 'leaf.key')) };
  const settings = { ...serverSettings, identity, clientCertificates: 'ignored' as const };
  const { network } = createNodePlatform();
  const listener = await new Promise<Listener>((resolve, reject) =>
    network.listen(
      { host: '127.0.0.1', port: 0 },
      { tls: { settings: () => settings, onFailure: () => undefined } },
      (connection) => connection.end(),
      (error, bound) => (bound === null ? reject(error!) : resolve(bound)),
    ),
  );
  onTestFinished(() => listener.close());
  const isTrustedBy = async (authority: Buffer): Promise<boolean> => {
    const handler = new RecordingHandler();
    const tls = { authorities: [authority], verification: 'authority' } as const;
    handler.connection = network.connect(listener.address, { tls }, handler);
    await until(() => handler.connected || handler.closed);
    handler.connection.destroy();
    return handler.connected;
  };
  expect([await isTrustedBy(intermediate), await isTrustedBy(sibling)]).toEqual([true, false]);
});
