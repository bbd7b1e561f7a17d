import type { ServerResponse } from 'node:http';

/** Answers as nginx does when it does not pass a request on. */
export function sendNginxPage(response: ServerResponse, status: number, headers: Record<string, string> = {}): void {
  const page = `<html>\r\n<head><title>${status}</title></head>\r\n<body>\r\n<hr><center>nginx</center>\r\n</body>\r\n</html>\r\n`;
  response.writeHead(status, { server: 'nginx/1.22.1', 'content-type': 'text/html', ...headers }).end(page);
}

/** Statuses of a proxy, each with words of its likely cause. */
export const GATEWAY_CAUSES: [number, string][] = [
  [200, 'web page'],
  [401, 'login of its own'],
  [403, 'rules'],
  [404, 'no route'],
  [413, 'larger than it allows'],
  [429, 'rate limit'],
  [502, 'down'],
  [503, 'rate limit is reached, or the server behind it is down'],
  [504, 'in time'],
];

export const toGatewayMessage = (status: number, cause: string): RegExp =>
  new RegExp(`a proxy or gateway \\(nginx\\) answered ${status}: .*${cause}`);
