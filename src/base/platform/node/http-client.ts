/** The HTTP client of Node. Unlike `fetch` it has no time limit, and accepts every port. */
import { request, type IncomingMessage } from 'node:http';
import { text } from 'node:stream/consumers';

/** Rejects with the system's error if there is no reply. */
export async function requestHttp(
  method: string,
  url: URL,
  headers: Readonly<Record<string, string>>,
  body: string | undefined,
): Promise<{ readonly status: number; readonly body: string }> {
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    request(url, { method, headers, agent: false }, resolve).on('error', reject).end(body);
  });
  return { status: response.statusCode ?? 0, body: await text(response) };
}
