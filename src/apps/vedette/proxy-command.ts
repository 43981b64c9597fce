/** `vedette proxy`: one address that always reaches the master of a group, or the masters of a cluster. Its code is loaded when it runs. */
import type { Command } from 'commander';
import type { Platform } from '../../base/platform/platform.js';
import { addAddressOptions } from './address-flags.js';
import { addProxyOptions, checkProxyFlags, type ProxyFlags } from './proxy-flags.js';

export function addProxyCommand(program: Command, platform: Platform): void {
  const command = program
    .command('proxy')
    .description('run a proxy that follows the master of a group, or routes to a whole cluster');
  addAddressOptions(addProxyOptions(command), platform, 'sentinel').action(async (flags: ProxyFlags) => {
    checkProxyFlags(command);
    const { runProxy } = await import('./serve/run-proxy.js');
    await runProxy(platform, flags);
  });
}
