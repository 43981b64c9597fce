/** Lists the files in which servers keep data that they have discarded. They are no findings, because the group works without them. Pure. */
import { addressIn } from '../../../client/printable-text.js';
import type { Addressee } from './advice/advice-writer.js';
import { line } from './advice/step.js';
import type { AssessmentContext } from './rules/rule.js';
import type { RescuedFileStatus } from './status.js';
import { allServers, serversOf, type Server, type Topology } from './topology.js';

const SCRATCH_PORT = 6399;
const FILE = /^reason=([\w-]+),format=(\w+),bytes=(\d+),path=(.+)$/;

export function rescuedFilesOf({ topology, adviceWriter }: AssessmentContext): RescuedFileStatus[] {
  const files = allServers(topology).flatMap((server) =>
    [...server.info].flatMap(([field, value]) => {
      const match = field.startsWith('rescued_file') ? FILE.exec(value) : null;
      if (match === null) return [];
      const [, reason, format, bytes, listedPath] = match;
      const path = listedPath.replaceAll('\\x2c', ',');
      const master = masterOf(server, topology);
      const command =
        master === undefined || format === 'log'
          ? null
          : format === 'rdb'
            ? adviceWriter.restoreMissingKeys(master, path)
            : adviceWriter.replay(master, path);
      const inspectCommand = format === 'log' ? inspectionOf(path, reason) : undefined;
      return { server: server.name, path, reason, sizeBytes: Number(bytes), command, inspectCommand };
    }),
  );
  return files.toSorted((a, b) => Number(b.reason === 'lost') - Number(a.reason === 'lost'));
}

/** No server can be sent an AOF or a part of one. An unloaded AOF is complete, so a scratch server can load a copy of it. */
function inspectionOf(path: string, reason: string): string {
  const name = /([^/]+)\.unloaded-\d+$/.exec(path)?.[1];
  if (reason !== 'unloaded' || name === undefined) return `tr -d '\\000' < ${line([path])} | cat -v`;
  const options = [
    '--port',
    SCRATCH_PORT,
    '--bind',
    '127.0.0.1',
    '--appendonly',
    'yes',
    '--appendfilename',
    name,
  ];
  return `cd "$(mktemp -d)" && ${line(['cp', '-R', path, 'appendonlydir'])} && ${line(['vedette-server', ...options])}`;
}

/** A replica may have been named without its master, and a cluster node may have left its shard. */
function masterOf(server: Server, { groups }: Topology): Addressee | undefined {
  const group = groups.find((each) => serversOf(each).includes(server));
  if (group === undefined && server.info.has('master_host'))
    return { address: addressIn(server.info, 'master_host', 'master_port') };
  return (group ?? groups.at(0))?.master;
}
