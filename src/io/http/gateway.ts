import type { LedgerholdError } from '#core/errors.ts';
import { isObject, tryParseJson } from '#core/parsing/json.ts';
import type { ResponseHead } from '../async/pushback.ts';

/** An answer that did not come from the server that we called. Its texts never quote the response. */
export interface GatewayDiagnosis {
  /** A clause, such as `a proxy or gateway (nginx) answered 502: it cannot reach the server behind it`. */
  readonly text: string;
  readonly remedy: string;
}

type Cause = readonly [cause: string, remedy: string];

const ADDRESS_REMEDY = 'Check that the proxy passes the configured host name, path and method on.';
const LOGIN_REMEDY = 'Exempt this machine from the proxy’s login, or use an address that does not go through it.';
const TIMEOUT: Cause = [
  'the server behind it did not answer in time',
  'Check the load of that server, and raise the proxy’s time limit (nginx: proxy_read_timeout).',
];
const UNREACHABLE: Cause = [
  'the server behind it is probably down, or cannot be reached',
  'Check that the server runs, and that the proxy has its address. The proxy’s error log has the reason.',
];
const SIGN_IN_PAGE: Cause = [
  'it sent a web page, probably to sign in or as its default site',
  'If the configured address is right, exempt this machine from the proxy’s login.',
];
const REDIRECT: Cause = [
  'it redirects, probably to HTTPS or to a page to sign in',
  'Write the final address into the config, or exempt this machine from the proxy’s login.',
];
const OTHER: Cause = [
  'it did not pass the request on, or replaced the answer',
  'Look up the request in the proxy’s log.',
];

const CAUSES: Readonly<Record<number, Cause>> = {
  400: [
    'it rejects the request, as when HTTP is sent to an HTTPS port or a client certificate is missing',
    'Check the scheme and port in the config, and look up the request in the proxy’s log.',
  ],
  401: [
    'it probably wants a login of its own',
    'Exempt this machine from the proxy’s login. For an Ethereum node, you can put that login into `auth` instead.',
  ],
  403: [
    'its rules probably forbid this machine, path or method',
    'Allow this machine’s address and this request in the proxy or its firewall.',
  ],
  404: ['it probably has no route for this host name or path', ADDRESS_REMEDY],
  405: ['it does not pass this method on', ADDRESS_REMEDY],
  407: ['it wants a login of its own', 'Put the login into HTTPS_PROXY or HTTP_PROXY, or add this host to NO_PROXY.'],
  408: ['the request took too long to arrive', 'Check the network, and the proxy’s time limits for clients.'],
  413: [
    'the request is larger than it allows',
    'Raise the proxy’s limit for requests (nginx: client_max_body_size 0).',
  ],
  429: ['its rate limit is reached', 'Raise the rate limit for this machine (nginx: limit_req), or run again later.'],
  502: UNREACHABLE,
  503: [
    'its rate limit is reached, or the server behind it is down',
    'Check that the server runs. If it does, raise the rate limit for this machine, or let the proxy answer 429, which is waited out (nginx: limit_req_status 429).',
  ],
  504: TIMEOUT,
  511: ['the network wants a login', LOGIN_REMEDY],
  // Cloudflare's own statuses.
  520: UNREACHABLE,
  521: UNREACHABLE,
  522: UNREACHABLE,
  523: UNREACHABLE,
  524: TIMEOUT,
};

const PROXY_PRODUCTS =
  /\b(nginx|openresty|apache|haproxy|envoy|traefik|caddy|varnish|squid|kong|cloudflare|cloudfront|awselb|application-gateway)\b/i;

/** The product that the headers name. Most proxies also put their name on the answers that they pass on. */
export const findProxyProduct = (headers: ResponseHead['headers']): string | undefined =>
  PROXY_PRODUCTS.exec(`${headers.get('server')} ${headers.get('via')}`)?.[0];

export function describeGatewayAnswer({ status, headers }: ResponseHead): GatewayDiagnosis {
  const [cause, remedy] = CAUSES[status] ?? getCauseOfStatusClass(status);
  const product = findProxyProduct(headers);

  return { text: `a proxy or gateway${product ? ` (${product})` : ''} answered ${status}: ${cause}`, remedy };
}

function getCauseOfStatusClass(status: number): Cause {
  if (status < 300) return SIGN_IN_PAGE;
  return status < 400 ? REDIRECT : OTHER;
}

/** Whether only a proxy has a reason to send this status. */
export const isGatewayStatus = (status: number): boolean => /^(407|502|504|511|52\d)$/.test(String(status));

const WEB_PAGE = /^\s*(<\?xml[^>]*>\s*)?<(!doctype html|!--|html|head|body|title|h1|center|script|meta)/i;
/** The plain answers of Envoy, Istio and Traefik. */
const PROXY_TEXT =
  /^(no healthy upstream|upstream (connect error|request timeout)|RBAC: access denied|local_rate_limited|no available server)/;
const BESU_HOST_REFUSAL = /"Host not authorized\."/;
/** An error page or message is short. A longer body may be a secret, which must not be copied into a string. */
const INSPECTED_BYTES = 512;

type JsonApiResponse = ResponseHead & { readonly body: Buffer };

/** For a server that answers in JSON or plain text. Returns undefined if the answer may be the server's own. */
export function diagnoseGatewayAnswer(response: JsonApiResponse): GatewayDiagnosis | undefined {
  return isFromGateway(response) ? describeGatewayAnswer(response) : undefined;
}

function isFromGateway({ status, headers, body }: JsonApiResponse): boolean {
  if (status < 300 && body[0] === '{'.charCodeAt(0)) return false;
  // Servers that descend from Bitcoin, such as MultiChain, ask for the password with a web page.
  if (headers.get('www-authenticate')?.includes('realm="jsonrpc"') === true) return false;

  const start = body.toString('utf8', 0, INSPECTED_BYTES);
  if (WEB_PAGE.test(start)) return true;
  if (status < 400) return false;
  if (!start.startsWith('{')) return isGatewayStatus(status) || PROXY_TEXT.test(start);

  if (BESU_HOST_REFUSAL.test(start)) return false;

  // Kong and Amazon API Gateway send only a message. The other errors of nodes and token servers have more fields.
  const json = tryParseJson(start);
  return isObject(json) && 'message' in json && Object.keys(json).every((key) => /^(message|request_id)$/.test(key));
}

/** Says who has answered with which status, as a clause. */
export function describeAnswer(server: string, response: JsonApiResponse): string {
  const diagnosis = diagnoseGatewayAnswer(response);
  return diagnosis === undefined ? `${server} answered ${response.status}` : `in front of ${server}, ${diagnosis.text}`;
}

/** What proxies answer if no server is behind them. Without a route, some answer 404 in no form of their own. */
const NO_SERVER_STATUSES = [502, 503, 521, 522, 523];

const withoutServer = new WeakSet<object>();

/** Whether the answer behind an error of `attributeToGateway` says that the server is not at this address. */
export const isGoneBehindGateway = (error: unknown): boolean => withoutServer.has(Object(error));

/**
 * If a proxy has answered in the place of `server`, replaces the error's message and remedy. The error keeps its class,
 * because programs and retry rules depend on its name.
 */
export function attributeToGateway<Failure extends LedgerholdError>(
  error: Failure,
  server: string,
  response: JsonApiResponse,
): Failure {
  const diagnosis = diagnoseGatewayAnswer(response);
  const isWithoutServer = diagnosis !== undefined && NO_SERVER_STATUSES.includes(response.status);
  if (isWithoutServer || response.status === 404) withoutServer.add(error);
  if (diagnosis === undefined) return error;

  // A wrong address leads to such pages too, and only the client's own remedy names the right one.
  const mayBeWrongAddress = response.status < 300 || response.status === 404;
  const remedy = mayBeWrongAddress ? `${error.remedy} ${diagnosis.remedy}` : diagnosis.remedy;
  return Object.assign(error, { message: describeAnswer(server, response), remedy });
}
