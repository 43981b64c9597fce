/** `requirepass` beside the other sources of the default user, over rewrites and restarts. */
import { describe, expect, test } from 'vitest';
import { SentinelWorld } from '../../../../support/sentinel-world.js';

class Server extends SentinelWorld {
  constructor(lines: readonly string[], files: Readonly<Record<string, string>> = {}) {
    super();
    for (const [path, text] of Object.entries(files)) this.virtualWorld.host('server').disk.put(path, text);
    this.startServer('server', null, lines);
  }

  as(password: string, ...commands: string[][]): string {
    return String(this.callInOrder('server', [['AUTH', password], ...commands]));
  }

  accepted(...passwords: string[]): string[] {
    return passwords.filter((password) => this.as(password) === 'OK');
  }

  /** Restarts after an edit. */
  edit(from: string | RegExp, to: string, path = this.member('server').configPath): void {
    const { disk } = this.virtualWorld.host('server');
    this.kill('server');
    disk.put(path, disk.text(path)!.replace(from, to));
    this.restart('server');
  }
}

const REWRITE = ['CONFIG', 'REWRITE'];

describe('after CONFIG REWRITE', () => {
  test('an edited requirepass replaces the old password', () => {
    const server = new Server(['requirepass first']);
    expect(server.as('first', REWRITE)).toBe('OK');
    server.edit('first', 'second');
    expect(server.accepted('first', 'second')).toEqual(['second']);
  });

  test('an added requirepass protects the server', () => {
    const server = new Server([]);
    expect(server.call('server', ...REWRITE)).toBe('OK');
    server.edit(/^/, 'requirepass first\n');
    expect(String(server.callInOrder('server', [['GET', 'key']]))).toContain('NOAUTH');
  });

  test('an edit of an included requirepass counts too', () => {
    const server = new Server(['include /etc/login.conf'], { '/etc/login.conf': 'requirepass first\n' });
    expect(server.as('first', REWRITE)).toBe('OK');
    server.edit('first', 'second', '/etc/login.conf');
    expect(server.accepted('first', 'second')).toEqual(['second']);
  });

  test('a password of ACL SETUSER stays, and the one that it has replaced does not return', () => {
    const server = new Server(['requirepass first']);
    expect(server.as('first', ['ACL', 'SETUSER', 'default', 'resetpass', '>second'], REWRITE)).toBe('OK');
    server.edit('', '');
    expect(server.accepted('first', 'second')).toEqual(['second']);
  });

  test('the edit of a limited default user is refused, with the line that overrides it', () => {
    const server = new Server(['requirepass first']);
    expect(server.as('first', ['ACL', 'SETUSER', 'default', '-flushall'], REWRITE)).toBe('OK');
    expect(() => server.edit('first', 'second')).toThrow(/overrides 'requirepass'.*has another password/);
  });
});

describe('with an ACL file', () => {
  const start = (users: string): Server =>
    new Server(['requirepass first', 'aclfile /etc/users.acl'], { '/etc/users.acl': users });

  test('that lacks the default user, requirepass applies', () => {
    const server = start('user app on >word\n');
    expect(String(server.callInOrder('server', [['GET', 'key']]))).toContain('NOAUTH');
    expect(server.accepted('first')).toEqual(['first']);
  });

  test('another password there wins, with a warning', () => {
    const server = start('user default on >second +@all\n');
    expect(server.accepted('first', 'second')).toEqual(['second']);
    expect(server.linesOf('server').join()).toContain("overrides 'requirepass'");
  });

  test('an open default user stops the start', () => {
    expect(() => start('user default on nopass +@all\n')).toThrow('needs no password');
  });
});
