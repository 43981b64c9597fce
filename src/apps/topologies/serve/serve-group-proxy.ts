/** The proxy of a local `vedette serve` group. It is a sidecar proxy, so the members include its latencies in the load that they report. */
import { createLogger } from '../../../base/log/logger.js';
import type { Platform } from '../../../base/platform/platform.js';
import { SidecarProxy } from '../../../member/sidecar-proxy.js';
import type { ServeError } from '../../../member/model/errors.js';
import { parseMemberName, type MemberName } from '../../../member/model/member-list.js';
import { LabError } from '../errors.js';
import type { TopologyProxy } from '../topology-proxy.js';
import { HOST, type Topology } from '../topology.js';

/** @throws ServeError, LabError */
export async function startServeGroupProxy(
  platform: Platform,
  { names, password, host }: Pick<Topology, 'password' | 'host'> & { readonly names: readonly MemberName[] },
  port: number,
): Promise<TopologyProxy> {
  const log = createLogger({ platform, level: 'nothing', file: '', role: 'P', format: 'redis' });
  const { promise: ended, resolve: onEnd } = Promise.withResolvers<ServeError | null>();
  const front = new SidecarProxy(
    { platform, network: platform.network, logOf: () => log },
    {
      list: { names, witnesses: [], isCluster: false },
      bindHost: HOST,
      passwords: () => (password === undefined ? [] : [password]),
      listenTls: null,
      proxy: { shutdownTimeoutMs: 0 },
    },
    parseMemberName(HOST, port),
    onEnd,
  );
  const close = async (): Promise<void> => {
    front.stop();
    await ended;
  };
  const failure = await Promise.race([ended, new Promise<string | null>((resolve) => front.start(resolve))]);
  if (failure !== null) {
    await close();
    throw typeof failure === 'string'
      ? new LabError('NOT_STARTED', `The proxy cannot use ${failure}`)
      : failure;
  }
  return {
    address: { host, port },
    get failovers() {
      return front.proxy.counters.failovers;
    },
    get clients() {
      return front.proxy.counters.clients;
    },
    forgetCluster: () => front.proxy.forgetCluster(),
    close,
  };
}
