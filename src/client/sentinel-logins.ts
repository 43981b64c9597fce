/**
 * Chooses the login for each sentinel. Sentinels learn of each other from hellos, which an application may be able to forge. So if the login
 * has the servers' password, a discovered sentinel gets it only after a configured one has accepted it, which shows that this group needs it.
 */
import { sameAddress, type HostAndPort } from './address.js';
import { loginWith, type Credentials } from './credentials.js';

export class SentinelLogins {
  private isNeeded = false;

  constructor(
    private readonly configured: readonly HostAndPort[],
    private readonly sentinelLogin: Credentials,
    private readonly serverLogin: Credentials,
  ) {}

  /** The login must be read again for each connection. */
  at(address: HostAndPort): Credentials {
    const { sentinelLogin, isGuarded } = this;
    if (!isGuarded()) return sentinelLogin;
    if (this.configured.some((each) => sameAddress(each, address))) return this.observedLogin();
    return {
      username: sentinelLogin.username,
      isOptional: sentinelLogin.isOptional,
      get password() {
        return isGuarded() ? undefined : sentinelLogin.password;
      },
      get formerPassword() {
        return isGuarded() ? undefined : sentinelLogin.formerPassword;
      },
    };
  }

  private readonly isGuarded = (): boolean => {
    const { password } = this.sentinelLogin;
    return !this.isNeeded && password !== undefined && password === this.serverLogin.password;
  };

  private observedLogin(): Credentials {
    const login = loginWith(this.sentinelLogin, { onAccepted: () => (this.isNeeded = true) });
    // A sentinel without a password accepts any password with the name `default`, and none without a name.
    return login.username === 'default'
      ? Object.assign(login, { username: undefined, isOptional: true })
      : login;
  }
}
