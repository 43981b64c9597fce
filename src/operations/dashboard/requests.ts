/** The dashboard's requests to the process that has served it. */

/** The first refusal ends all requests. The browser forgets a refused password, so the next one would wait in its password dialog. */
const login = new AbortController();

export function isLoginRefused(): boolean {
  return login.signal.aborted;
}

export async function request(
  path: string,
  options?: Pick<RequestInit, 'method' | 'signal'>,
): Promise<Response> {
  // A relative URL would inherit the login of a bookmark such as `http://user:password@host/`, which `fetch` refuses.
  const url = Object.assign(new URL(path, location.href), { username: '', password: '' });
  const signal = options?.signal ? AbortSignal.any([options.signal, login.signal]) : login.signal;
  const response = await fetch(url, { ...options, signal, headers: { 'x-requested-with': 'fetch' } });
  if (response.status === 401) login.abort(new Error('The password is no longer accepted.'));
  return response;
}

/**
 * Resolves to the body of a successful response.
 * @throws an error whose message is a sentence
 */
export async function requestText(path: string, method: string, timeoutMs: number): Promise<string> {
  const signal = AbortSignal.timeout(timeoutMs);
  const read = async (): Promise<[Response, string]> => {
    const response = await request(path, { method, signal });
    return [response, await response.text()];
  };
  const [{ ok, status, headers }, text] = await read().catch((cause: unknown) => {
    const reason = signal.aborted
      ? `Vedette has not replied in ${timeoutMs / 1000} seconds.`
      : 'The connection to vedette has failed.';
    throw new Error(reason, { cause });
  });
  if (ok) return text;
  // The error page of a reverse proxy is HTML.
  throw new Error(
    headers.get('content-type')?.startsWith('text/plain')
      ? text
      : `The request gets the HTTP status ${status}.`,
  );
}
