import { expect, test } from '@jest/globals';
import { findClaimRefusal } from '#io/volumes/admission.ts';
import { KubectlFailed } from '#io/volumes/errors.ts';
import type { Kubectl } from '#io/volumes/kubectl.ts';

const REPLACED = { storageClass: 'disk', storage: '2Gi' };

const failWith = (why: string): Kubectl => ({
  isAllowed: async () => true,
  remove: async () => {},
  runJson: () => Promise.reject(new KubectlFailed('kubectl create', why)),
});

const exceedQuota = (resource: string, requested: string, used: string, limited: string): Kubectl =>
  failWith(
    `Error from server (Forbidden): persistentvolumeclaims "pg" is forbidden: exceeded quota: team, requested: ${resource}=${requested}, used: ${resource}=${used}, limited: ${resource}=${limited}`,
  );

test.each([
  ['persistentvolumeclaims', '1', '3', '3', true],
  ['persistentvolumeclaims', '1', '4', '3', false],
  ['requests.storage', '2Gi', '3Gi', '3072Mi', true],
  ['requests.storage', '3Gi', '3Gi', '3Gi', false],
  ['disk.storageclass.storage.k8s.io/requests.storage', '2Gi', '2Gi', '2Gi', true],
  ['fast.storageclass.storage.k8s.io/requests.storage', '2Gi', '2Gi', '2Gi', false],
])('a quota for %s has room for %s more at %s of %s once the old claim is gone: %s', async (...row) => {
  const [resource, requested, used, limited, fits] = row;
  const kubectl = exceedQuota(resource, requested, used, limited);

  expect((await findClaimRefusal({}, REPLACED, kubectl)) === undefined).toBe(fits);
  expect(await findClaimRefusal({}, undefined, kubectl)).toContain('exceeded quota');
});

test('a name that is taken is no refusal, and a cluster that does not answer is no consent', async () => {
  const taken = failWith('Error from server (AlreadyExists): persistentvolumeclaims "pg" already exists');
  expect(await findClaimRefusal({}, REPLACED, taken)).toBeUndefined();
  await expect(findClaimRefusal({}, REPLACED, failWith('connection refused'))).rejects.toThrow(KubectlFailed);
});
