/**
 * Writes the table of commands in docs/reference/compatibility.md from the COMMAND DOCS of a server.
 */
import { spawn } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const PAGE = fileURLToPath(new URL('../../docs/reference/compatibility.md', import.meta.url));
const SERVER = fileURLToPath(new URL('../../bin/vedette-server', import.meta.url));
const TABLE = /<!-- commands -->[^]*<!-- \/commands -->/;

/**
 * Returns the text of the page with a current table.
 * @param commands the group of each command, by its lower-case name
 */
export function withCommandTable(page: string, commands: ReadonlyMap<string, string>): string {
  const groups = new Map<string, string[]>();
  for (const [name, group] of [...commands].sort(([a], [b]) => (a < b ? -1 : 1))) {
    groups.set(group, [...(groups.get(group) ?? []), `\`${name.toUpperCase()}\``]);
  }
  const rows = [...groups]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([group, names]) => `| ${group} | ${names.join(' ')} |`);
  const table = ['| group | commands |', '|---|---|', ...rows].join('\n');
  return page.replace(TABLE, () => `<!-- commands -->\n\n${table}\n\n<!-- /commands -->`);
}

/** Reads the groups of all commands from the RESP2 reply to COMMAND DOCS. */
export function groupsOf(reply: string): Map<string, string> {
  const commands = new Map<string, string>();
  // The entry of a command begins with its name and summary. The names of subcommands contain a bar.
  for (const [, name, group] of reply.matchAll(
    /\r\n\$\d+\r\n([a-z0-9_-]+)\r\n\*\d+\r\n\$7\r\nsummary\r\n[^]*?\$5\r\ngroup\r\n\$\d+\r\n([a-z-]+)(?=\r\n)/g,
  )) {
    commands.set(name, group);
  }
  return commands;
}

export async function writeCommandTable(): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), 'vedette-commands-'));
  const socketPath = join(directory, 'socket');
  const child = spawn(SERVER, ['--port', '0', '--unixsocket', socketPath, '--save', '', '--dir', directory], {
    stdio: 'ignore',
  });
  try {
    const reply = await ask(socketPath);
    writeFileSync(PAGE, withCommandTable(readFileSync(PAGE, 'utf8'), groupsOf(reply)));
  } finally {
    child.kill();
    rmSync(directory, { recursive: true, force: true });
  }
}

async function ask(socketPath: string): Promise<string> {
  for (let tries = 0; ; tries++) {
    try {
      return await new Promise((resolve, reject) => {
        let received = '';
        const socket = connect(socketPath, () => socket.write('COMMAND DOCS\r\nQUIT\r\n'));
        socket.on('data', (chunk: Buffer) => (received += chunk.latin1Slice()));
        socket.once('error', reject);
        socket.once('close', () => resolve(received));
      });
    } catch (error) {
      if (tries === 200) throw error;
      await new Promise((resolve) => setTimeout(resolve, 50));
    }
  }
}
