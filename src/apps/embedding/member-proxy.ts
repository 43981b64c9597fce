/** Runs the proxy of `vedette serve --proxy-only` inside an application. */
import type { Password } from '../../client/credentials.js';
import { ProxyError } from '../../proxy/errors.js';
import { DEFAULTS, type ProxySettings } from '../../proxy/settings.js';
import { SidecarProxy } from '../../member/sidecar-proxy.js';
import { ServeError } from '../../member/model/errors.js';
import { checkedList, parseMemberName, type MemberList } from '../../member/model/member-list.js';
import type { ProxyMachine } from '../../member/model/settings.js';
import { presentPassword, type RunningProxy } from './started-proxy.js';

export function memberListOf(members: readonly string[], isCluster: boolean): MemberList {
  if (members.length === 0) throw new TypeError('startProxy needs at least one name in the option members');
  // Checked first, because the error for an invalid name quotes the name, and a URL may contain a password.
  if (members.some((name) => /[@/]/.test(name)))
    throw new TypeError('startProxy: members must be HOST or HOST:PORT, not URLs');
  try {
    return checkedList(
      members.map((name) => parseMemberName(name)),
      [],
      isCluster,
    );
  } catch (error) {
    if (!(error instanceof ServeError)) throw error;
    throw new TypeError(`startProxy: members: ${error.message}`, { cause: error });
  }
}

/** @throws ProxyError */
export async function startMemberProxy(
  machine: ProxyMachine,
  list: MemberList,
  { username, password }: { readonly username?: string; readonly password?: Password },
  settings: ProxySettings,
): Promise<RunningProxy> {
  const { host, port, protectedMode, shutdownTimeoutMs, maxClients } = DEFAULTS;
  const proxy = { host, port, protectedMode, shutdownTimeoutMs, maxClients, ...settings };
  const passwords = (): string[] => [presentPassword(password) ?? []].flat();
  const access = {
    list,
    bindHost: proxy.host,
    username,
    passwords,
    listenTls: settings.listenTls ?? null,
    proxy,
  };
  const { promise: ended, resolve: onEnd } = Promise.withResolvers<ServeError | null>();
  const front = new SidecarProxy(machine, access, parseMemberName('localhost'), (error) => {
    if (error !== null) machine.logOf('proxy').warning(error.message);
    onEnd(error);
  });
  const stop = async (): Promise<void> => {
    front.stop();
    await ended;
  };
  const failure = await Promise.race([ended, new Promise<string | null>((resolve) => front.start(resolve))]);
  if (failure instanceof ServeError) throw new ProxyError('CANNOT_LISTEN', failure.message);
  if (failure !== null) {
    await stop();
    throw new ProxyError('REFUSED', `Cannot use the member ${failure}`);
  }
  return {
    get proxy() {
      return front.proxy;
    },
    stop,
  };
}
