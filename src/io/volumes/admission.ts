import * as z from 'zod';
import { KubectlFailed } from './errors.ts';
import type { Kubectl } from './kubectl.ts';

/** What a claim counts for in a ResourceQuota. */
export interface ClaimUsage {
  readonly storageClass: string | undefined;
  readonly storage: string;
}

const OVER_QUOTA = /exceeded quota: .*?, requested: (\S+), used: (\S+), limited: (\S+)/;

export const isOverQuota = (error: unknown): boolean =>
  error instanceof KubectlFailed && OVER_QUOTA.test(error.message);

/**
 * Why the API server would refuse `claim` once the `replaced` one is deleted, or undefined if it would not. Its quotas, limit
 * ranges and admission policies judge a claim before it finds that the name is taken.
 */
export async function findClaimRefusal(
  claim: object,
  replaced: ClaimUsage | undefined,
  kubectl: Kubectl,
): Promise<string | undefined> {
  try {
    await kubectl.runJson(['create', '--filename=-', '--dry-run=server'], z.object({}), claim);
    return undefined;
  } catch (error) {
    if (!(error instanceof KubectlFailed)) throw error;
    if (error.message.includes('(AlreadyExists)') || fitsQuotaWithout(replaced, error.message)) return undefined;
    if (/\(Forbidden\)|is invalid|denied/.test(error.message)) return error.message;
    throw error;
  }
}

/** A full quota has room again when the replaced claim is gone. */
function fitsQuotaWithout(replaced: ClaimUsage | undefined, refusal: string): boolean {
  const [requested, used, limited] = OVER_QUOTA.exec(refusal)?.slice(1).map(parseAmounts) ?? [];
  if (replaced === undefined || requested === undefined) return false;

  return requested.entries().every(([resource, amount]) => {
    const [, storageClass = replaced.storageClass] = /^(.+)\.storageclass\./.exec(resource) ?? [];
    const share = resource.endsWith('persistentvolumeclaims') ? 1 : parseQuantity(replaced.storage);
    const freed = storageClass === replaced.storageClass ? share : 0;
    return Math.max((used?.get(resource) ?? 0) - freed, 0) + amount <= (limited?.get(resource) ?? 0);
  });
}

/** A list such as `persistentvolumeclaims=1,requests.storage=2Gi`. */
const parseAmounts = (list: string): Map<string, number> =>
  new Map(
    list.split(',').map((entry) => {
      const [resource = '', amount = ''] = entry.split('=');
      return [resource, parseQuantity(amount)];
    }),
  );

/** A quantity of Kubernetes, such as `1536Mi`, `2G` or `1e9`. The API server writes `1.1Gi` in thousandths, with `m`. */
export function parseQuantity(quantity: string): number {
  const [, number, unit, binary] = /^([\d.]+)([kKMGTPEm])(i)?$/.exec(quantity) ?? [];
  if (unit === undefined) return Number(quantity);

  const power = unit === 'm' ? -1 : 'KMGTPE'.indexOf(unit.toUpperCase()) + 1;
  return Number(number) * (binary === undefined ? 1000 : 1024) ** power;
}
