import * as z from 'zod';
import { LedgerholdError, tryOrUndefined } from '#core/errors.ts';
import { tryParseJson } from '#core/parsing/json.ts';
import { FIELD_MANAGER } from '#core/restore/start-block.ts';
import { ClusterRefused, ClusterUnavailable, parseWorkload, type WorkloadKind } from '#core/restore/workloads.ts';
import { toPrintableLine } from '#core/text/printable.ts';
import { createGuardedHttp, type HttpCall, type HttpResponse } from '../http/http.ts';
import { createOriginAllowlist } from '../http/http-guard.ts';
import { type KubernetesApi, parseResources, type Resource } from './api.ts';

export interface ClusterEndpoint {
  readonly url: string;
  /** PEM. */
  readonly ca: string;
  /** Called for each request, because a token expires. */
  readonly signToken: () => Promise<string>;
}

const Status = z.object({ message: z.string() });

/** A pod takes about 10 KB. */
const MAX_RESPONSE_BYTES = 64 * 1024 * 1024;

const REMEDIES = {
  unreachable:
    'Give `deployment.eks` subnets that reach the cluster’s endpoint, and allow port 443 from its security groups in the cluster’s security group.',
  unauthorized:
    'Check that the cluster’s authentication mode includes the EKS API, and that it still has the access entry that the stack has created.',
  forbidden: 'Apply the manifest that `ledgerhold start-block manifest` prints.',
};

/** Calls the API server directly, as the function for EKS does. */
export function createHttpsApi({ url, ca, signToken }: ClusterEndpoint, namespace: string): KubernetesApi {
  const { origin } = new URL(url);
  const http = createGuardedHttp(createOriginAllowlist([origin]), {
    ca,
    maxBytes: MAX_RESPONSE_BYTES,
    totalMs: 15_000,
  });
  const namespacePath = `/api/v1/namespaces/${namespace}`;
  const getWorkloadPath = ({ kind, name }: { kind: WorkloadKind; name: string }): string =>
    `/apis/apps/v1/namespaces/${namespace}/${kind}s/${name}`;
  const getScalePath = (name: string): string => `${getWorkloadPath(parseWorkload(name))}/scale`;

  /** Resolves to a success, or to a refusal that a repetition would get too. */
  async function send(path: string, call: HttpCall = {}): Promise<HttpResponse> {
    const headers = { ...call.headers, authorization: `Bearer ${await signToken()}`, accept: 'application/json' };
    const response = await http(`${origin}${path}`, { ...call, headers, name: origin }).catch((cause: unknown) => {
      if (!(cause instanceof LedgerholdError)) throw cause;
      throw new ClusterUnavailable(`the cluster cannot be reached: ${cause.message}`, REMEDIES.unreachable, { cause });
    });

    const { status } = response;
    if (status === 401) throw new ClusterRefused('the cluster does not accept the role’s token', REMEDIES.unauthorized);
    if (status === 409 || status === 429 || status >= 500)
      throw new ClusterUnavailable(`the cluster has failed: ${describeResponse(response)}`, 'Try again.');
    return response;
  }

  async function read(path: string): Promise<Resource[] | undefined> {
    const response = await send(path);
    if (response.status === 404) return undefined;
    assertAccepted(findRefusal(response));

    const resources = tryOrUndefined(() => parseResources(response.body.toString('utf8')));
    if (resources === undefined) throw new ClusterUnavailable(`the answer to ${path} cannot be read`, 'Try again.');
    return resources;
  }

  async function patch(path: string, change: object, query: Record<string, string> = {}): Promise<string | undefined> {
    const search = new URLSearchParams({ fieldManager: FIELD_MANAGER, ...query });
    const headers = { 'content-type': 'application/merge-patch+json' };
    return findRefusal(
      await send(`${path}?${search.toString()}`, { method: 'PATCH', headers, body: JSON.stringify(change) }),
    );
  }

  return {
    get: (kind, name) => read(kind === 'namespace' ? namespacePath : getWorkloadPath({ kind, name })),
    listPods: async () => {
      const pods = await read(`${namespacePath}/pods`);
      if (pods === undefined) throw new ClusterUnavailable(`the pods of ${namespace} cannot be listed`, 'Try again.');
      return pods;
    },
    scale: async (names, replicas) => {
      for (const name of names) assertAccepted(await patch(getScalePath(name), { spec: { replicas } }));
    },
    annotate: async (annotations) => assertAccepted(await patch(namespacePath, { metadata: { annotations } })),
    tryScale: (name, replicas, fieldManager) =>
      patch(getScalePath(name), { spec: { replicas } }, { dryRun: 'All', fieldManager }),
    tryAnnotate: (annotations) => patch(namespacePath, { metadata: { annotations } }, { dryRun: 'All' }),
  };
}

function describeResponse({ status, body }: HttpResponse): string {
  const message = Status.safeParse(tryParseJson(body.toString('utf8'))).data?.message;
  return message === undefined ? `HTTP ${status}` : toPrintableLine(message);
}

const findRefusal = (response: HttpResponse): string | undefined =>
  response.status < 300 ? undefined : describeResponse(response);

function assertAccepted(refusal: string | undefined): void {
  if (refusal !== undefined) throw new ClusterRefused(`the cluster refuses: ${refusal}`, REMEDIES.forbidden);
}
