/**
 * Logs in on a new connection, and asks the server to accept multiplexed frames on it. No frame is sent before the response, because a
 * server that refuses would execute the clients' bytes with the proxy's login.
 */
import type { Connection } from '../../base/platform/platform.js';
import { encodeCommands } from '../../base/resp/command-writer.js';
import type { ProxyResources } from '../resources.js';

/** The kernel probes a silent link after this time, and gives it up after twice as long. That also keeps it known to firewalls. */
export const KEEP_ALIVE_SECONDS = 6;
const MAX_RESPONSE_BYTES = 4096;
const OK = '+OK';

export class LinkHandshake {
  /** The replies to the login and to the command so far. */
  private responses = '';
  private responseCount = 0;
  /** The password that is tried if the server refuses the first one. */
  private formerPassword: string | undefined;

  /** @param onEnd gets the reason of a refusal, or null if frames begin */
  constructor(
    private readonly context: ProxyResources,
    private readonly connection: Connection,
    private readonly command: readonly string[],
    private readonly onEnd: (refusal: string | null) => void,
  ) {
    const { password, formerPassword } = context.credentials;
    connection.setKeepAlive(KEEP_ALIVE_SECONDS);
    this.formerPassword = formerPassword;
    this.sendLogin(password);
  }

  /** The single error that a full server sends in response to any request; null if there is none. */
  get firstError(): string | null {
    return this.responses.startsWith('-') ? this.responses.trim() : null;
  }

  read(chunk: Buffer): void {
    const { formerPassword } = this;
    this.responses += chunk.latin1Slice();
    const lines = this.responses.split('\r\n');
    const response = lines[this.responseCount - 1];
    if (lines.length <= this.responseCount) {
      if (this.responses.length > MAX_RESPONSE_BYTES) this.onEnd('its answer is too long');
    } else if (response !== OK && lines[0] !== OK && formerPassword !== undefined) {
      this.formerPassword = undefined;
      this.sendLogin(formerPassword);
    } else {
      this.onEnd(response === OK ? null : response);
    }
  }

  private sendLogin(password: string | undefined): void {
    const { username } = this.context.credentials;
    const login =
      password === undefined ? [] : [['AUTH', ...(username === undefined ? [] : [username]), password]];
    this.responses = '';
    this.responseCount = login.length + 1;
    this.connection.write(encodeCommands([...login, this.command]));
  }
}
