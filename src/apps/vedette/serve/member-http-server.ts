/**
 * The HTTP port of a member: health probes for anyone, the dashboard for clients with a password, and the metrics for clients with a
 * password or a token.
 */
import { credentialsFromText, type Credentials } from '../../../client/credentials.js';
import { openSite, respond, type Route } from '../../../operations/monitoring/web/http-server.js';
import type { HttpListener, HttpResponse } from '../../../base/platform/http.js';
import { bindHostsOf } from '../../../member/addresses/bind-addresses.js';
import { addressOf, type MemberName } from '../../../member/model/member-list.js';
import type { Report } from '../../../member/model/status-report.js';
import type { AccessSettings, Machine } from '../../../member/model/settings.js';
import { passwordHash } from '../../../member/model/internal-users.js';
import type { Service } from './service-status.js';

export async function openMemberHttpServer(
  machine: Machine,
  access: AccessSettings,
  self: MemberName,
  service: Service,
  metricsTokens: () => readonly string[],
  caFile?: string,
  port = addressOf(self, 'http').port,
): Promise<Pick<HttpListener, 'close'>> {
  const { listenTls: tls, list } = access;
  /** The monitor starts at the first request that needs it, so an unwatched member spends no memory and sends no probes for it. */
  let watching: Promise<Watching> | null = null;
  const route: Route = async (url, method) => {
    if (url.pathname === '/live') return respond(200, 'alive\n');
    if (url.pathname === '/ready')
      return service.isReady ? respond(200, 'ready\n') : respond(503, 'not ready\n');
    const scope = url.pathname === '/metrics' ? url.searchParams.get('scope') : null;
    if (scope === 'proxy') return localProxyMetrics(service);
    if (access.username !== undefined)
      return url.pathname === '/metrics'
        ? localProxyMetrics(service)
        : respond(404, 'A proxy with --user has no dashboard. Open that of a member.\n');
    if (scope === 'member') url.searchParams.set('member', service.report === undefined ? '' : self);
    else if (scope !== null) return respond(400, 'The scope must be member or proxy.\n');
    watching ??= watch(machine, access, service, caFile);
    return (await watching).route(url, method);
  };
  const options = {
    isIpv6Only: true,
    port,
    tls,
    maxConnections: access.limits?.httpConnections,
    passwordHashes: () => service.acceptedPasswordHashes,
    metricsTokenHashes: () => metricsTokens().map((token) => passwordHash(machine.platform.hash, token)),
    // With a password any Host header is accepted: a browser stores a password per host name, so DNS rebinding gains nothing.
    hostNames: access.passwords().length > 0 ? null : list.names.map((name) => addressOf(name, 'http').host),
  };
  const sites = await Promise.all(
    bindHostsOf(access).map((host) => openSite(machine.platform.hash, { ...options, host }, route)),
  );
  return {
    close() {
      for (const site of sites) site.close();
      void watching?.then(({ stop }) => stop());
    },
  };
}

/** Starts no monitor, so scraping many proxies puts no load on the servers. */
async function localProxyMetrics({ proxy }: Service): Promise<HttpResponse> {
  const { proxyMetrics } = await import('../proxy-http-routes.js');
  return proxy === null ? respond(200, '') : proxyMetrics(proxy);
}

interface Watching {
  readonly route: Route;
  readonly stop: () => void;
}

async function watch(
  { platform, network }: Machine,
  access: AccessSettings,
  service: Service,
  caFile: string | undefined,
): Promise<Watching> {
  const [{ Monitor }, { OnDemandMonitor }, { fetchMembersLoad }, { targetOfMembers }] = await Promise.all([
    import('../../../operations/monitoring/live/monitor.js'),
    import('./on-demand-monitor.js'),
    import('./member-load-query.js'),
    import('../../../operations/monitoring/reading/member-probe-target.js'),
  ]);
  const credentials = credentialsFromText(undefined, () => access.passwords().at(0));
  const reports = (): Report[] => [
    ...(service.report === undefined ? [] : [service.report]),
    ...service.otherReports,
  ];
  const options = caFile === undefined ? [] : ['--tls', '--cacert', caFile];
  const login = (): Credentials => service.observerLogin ?? credentials;
  // The monitor uses the member's login, because servers hide the commands that come with it.
  const serverCredentials: Credentials = {
    get username() {
      return login().username;
    },
    get password() {
      return login().password;
    },
  };
  // Keys may be shown, because the dashboard's password is the group's, which grants access to all data. A `--proxy-only` whose password
  // was retired gets no reports.
  const showsKeys = (): boolean => reports().length > 0;
  const fetchLoad = () => fetchMembersLoad({ ...platform, network }, access.passwords(), reports());
  const monitor = new OnDemandMonitor(platform, service, showsKeys, (chronicle) => {
    const target = targetOfMembers(access.list, credentials, reports, {
      program: ['vedette'],
      options,
    });
    const cli = ['vedette-cli', ...options];
    return new Monitor(
      { ...platform, network },
      { ...target, serverCredentials, queryMembersLoad: fetchLoad },
      cli,
      undefined,
      chronicle,
    );
  });
  const route: Route = async (url, method) => {
    const response = await monitor.route(url, method);
    return url.pathname === '/metrics' ? joined(response, await localProxyMetrics(service)) : response;
  };
  return { route, stop: () => monitor.stop() };
}

function joined(first: HttpResponse, second: HttpResponse): HttpResponse {
  return typeof first.body === 'string' && typeof second.body === 'string'
    ? { ...first, body: `${first.body}${second.body}` }
    : first;
}
