/**
 * Client-side caching over a change of the server. The new server does not know what a client has cached, so the client is told to
 * drop its whole cache. With REDIRECT, the receiver of the invalidations has another id on each new link.
 */
import { isWord } from '../../resp/ascii.js';
import { encodeReply } from '../own-replies.js';
import type { ProxyClient } from './proxy-client.js';

const CHANNEL = '__redis__:invalidate';
const FLUSH_PUSH = encodeReply('>2\r\n$10\r\ninvalidate\r\n_');
const FLUSH_MESSAGE = encodeReply(`*3\r\n$7\r\nmessage\r\n$${CHANNEL.length}\r\n${CHANNEL}\r\n$-1`);

/** Records a CLIENT TRACKING that the server has accepted. */
export function noteTracking(client: ProxyClient, args: readonly string[]): void {
  const { state } = client;
  const earlier = state.tracking?.commands.filter((each) => each.join(' ') !== args.join(' ')) ?? [];
  endTracking(client);
  if (isWord(args[2], 'off')) return;
  const receiver = redirectIndex(args) < 0 ? null : (receiverNamedIn(client, args) ?? 'unknown');
  state.tracking = { commands: [...earlier, args], receiver };
  if (receiver !== null && receiver !== 'unknown') receiver.trackers.add(client);
}

export function endTracking(client: ProxyClient): void {
  const receiver = client.state.tracking?.receiver ?? null;
  if (receiver !== null && receiver !== 'unknown') receiver.trackers.delete(client);
  client.state.tracking = null;
}

export function receiverNamedIn({ context }: ProxyClient, args: readonly string[]): ProxyClient | null {
  return context.clientsById.get(Number(args[redirectIndex(args)])) ?? null;
}

/** The command with the id that the receiver has on its present link. Without a link it has an id that no connection has. */
export function withReceiverId(args: readonly string[], receiver: ProxyClient | null): readonly string[] {
  const index = redirectIndex(args);
  if (index < 0) return args;
  return receiver === null ? args : args.with(index, String(receiver.upstream.link?.clientId ?? -1));
}

/** Tells a tracking client that all keys may have changed, as a server does after FLUSHALL. */
export function flushCache(client: ProxyClient): void {
  const { tracking } = client.state;
  if (tracking === null || tracking.receiver === 'unknown') return;
  const { state, replies } = tracking.receiver ?? client;
  if (state.protocol === 3) replies.push(FLUSH_PUSH);
  else if (tracking.receiver !== null && state.isSubscribed) replies.push(FLUSH_MESSAGE);
}

function redirectIndex(args: readonly string[]): number {
  for (let i = 3; i + 1 < args.length; i++) {
    if (isWord(args[i], 'redirect')) return i + 1;
    if (isWord(args[i], 'prefix')) i++;
  }
  return -1;
}
