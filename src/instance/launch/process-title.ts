/** Sets the title that `ps` shows for this process, from `proc-title-template`. */

import { displayPort } from '../../base/config/client-port.js';
import type { ServerConfig } from '../../base/config/server-config.js';
import { expandTitleTemplate } from '../../base/config/title-template.js';
import type { HostProcess } from '../../base/platform/host-process.js';
import { textFromBytes } from '../../base/resp/ascii.js';
import type { Service } from './server-lifecycle.js';

type Host = Pick<HostProcess, 'programName' | 'setTitle'>;

/** Updates the title whenever one of its values changes. */
export function keepTitle(host: Host, config: ServerConfig, runningMode: Service['runningMode']): void {
  if (!config.values['set-proc-title']) return;
  config.follow(['proc-title-template', 'port', 'tls-port', 'bind'], () => {
    const title = titleOf(host.programName, config, runningMode);
    if (title !== null) host.setTitle(textFromBytes(title));
  });
}

function titleOf(
  programName: string,
  { values, filePath }: ServerConfig,
  runningMode: Service['runningMode'],
): string | null {
  return expandTitleTemplate(values['proc-title-template'], (variable) => {
    switch (variable) {
      case 'title':
        return programName;
      case 'listen-addr':
        return displayPort(values) === 0
          ? `unixsocket:${values.unixsocket}`
          : `${values.bind[0] ?? '*'}:${displayPort(values)}`;
      case 'server-mode':
        return runningMode === 'standalone' ? '' : `[${runningMode}]`;
      case 'config-file':
        return filePath ?? '-';
      case 'port':
      case 'tls-port':
        return String(values[variable]);
      case 'unixsocket':
        return values.unixsocket;
    }
  });
}
