/** Lists the files in which servers keep data that they have discarded. They are no findings, because the group works without them. Pure. */
import { serversOf, allServers, type AssessmentContext } from './findings/rule.js';
import type { RescuedFileStatus } from './status.js';

const FILE = /^reason=([\w-]+),format=(\w+),bytes=(\d+),path=(.+)$/;

export function rescuedFilesOf({ topology, adviceWriter }: AssessmentContext): RescuedFileStatus[] {
  const { groups } = topology;
  const files = allServers(topology).flatMap((server) =>
    [...server.info].flatMap(([field, value]) => {
      const match = field.startsWith('rescued_file') ? FILE.exec(value) : null;
      if (match === null) return [];
      const [, reason, format, bytes, listedPath] = match;
      const path = listedPath.replaceAll('\\x2c', ',');
      const master = (groups.find((group) => serversOf(group).includes(server)) ?? groups.at(0))?.master;
      const command =
        master === undefined || format === 'log'
          ? null
          : format === 'rdb'
            ? adviceWriter.restoreMissingKeys(master, path)
            : adviceWriter.replay(master, path);
      return { server: server.name, path, reason, sizeBytes: Number(bytes), command };
    }),
  );
  return files.toSorted((a, b) => Number(b.reason === 'lost') - Number(a.reason === 'lost'));
}
