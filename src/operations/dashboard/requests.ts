/** The dashboard's requests to the process that has served it. */

export function request(path: string, options?: Pick<RequestInit, 'method' | 'signal'>): Promise<Response> {
  // A relative URL would inherit the login of a bookmark such as `http://user:password@host/`, which `fetch` refuses.
  const url = Object.assign(new URL(path, location.href), { username: '', password: '' });
  return fetch(url, { ...options, headers: { 'x-requested-with': 'fetch' } });
}
