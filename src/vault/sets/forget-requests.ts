import * as z from 'zod';
import { toCanonicalBytes } from '#core/canonical.ts';
import { Instant, NetworkName, NodeName, Seq, Sha256, toInstant } from '#core/names.ts';
import { ACCEPTED_LOSSES_PREFIX } from '#core/sets/accepted-loss.ts';
import { DAY_MS } from '#core/time/day.ts';
import { toSlot } from '#core/time/schedule.ts';
import type { Vault } from '#core/vault.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { getLeasesPrefix, getSignatureKey } from '../layout/layout.ts';
import { putSigned, readIfIntact } from '../logs/documents.ts';
import { readHeadManifest, SETS } from '../logs/manifest-log.ts';
import { isSignedByTrustedKey, type SigningPorts, storeSignerPublicKey, type Trust } from '../logs/trust.ts';

/** Asks the retention on AWS, which alone may delete there, to remove backups of a retired node. */
const ForgetRequest = z.object({
  format: z.literal('ledgerhold/forget/1'),
  network: NetworkName,
  node: NodeName,
  seqs: z.array(Seq),
  /** The digest of the node's newest manifest. A newer backup voids the request. */
  head: Sha256,
  by: z.string(),
  at: Instant,
  signer: Sha256,
});
type ForgetRequest = z.infer<typeof ForgetRequest>;

/** Longer than the longest schedule, so that a request never takes effect for a node that is still backed up. */
export const FORGET_WAIT_DAYS = 8;

/** No node's name has a dot, so this is nobody's folder of accepted losses. */
const getPrefix = (node: string): string => `${ACCEPTED_LOSSES_PREFIX}${node}.forgotten/`;

export async function requestForget(
  { vault, signer, clock }: SigningPorts,
  node: string,
  seqs: readonly number[],
  by: string,
): Promise<void> {
  const head = await readHeadManifest(vault, SETS, node);
  const request = ForgetRequest.parse({
    format: 'ledgerhold/forget/1',
    network: head?.value.network,
    node,
    seqs,
    head: head?.sha256,
    by,
    at: toInstant(clock.now()),
    signer: await storeSignerPublicKey(vault, signer),
  });

  const id = sha256(toCanonicalBytes(request)).slice(0, 16);
  await putSigned(vault, signer, `${getPrefix(node)}${id}.json`, request);
}

export interface OpenForgetRequest extends ForgetRequest {
  /** The wait is counted by the store's clock, from the later of the request and its signature. */
  readonly dueAt: Date;
}

/** Leaves out a request that is void, damaged, or not signed by a trusted key. */
export async function readForgetRequests(vault: Vault, node: string, trust: Trust): Promise<OpenForgetRequest[]> {
  const objects = await Array.fromAsync(vault.list(getPrefix(node)));
  if (objects.length === 0) return [];

  const head = await readHeadManifest(vault, SETS, node);
  const requests: OpenForgetRequest[] = [];
  for (const { key, modifiedAt } of objects.filter((each) => each.key.endsWith('.json'))) {
    const document = await readIfIntact(vault, key, ForgetRequest);
    if (document === undefined || document.value.head !== head?.sha256) continue;

    const signature = objects.find((each) => each.key === getSignatureKey(key, document.sha256));
    if (signature === undefined || !(await isSignedByTrustedKey(vault, trust, document))) continue;

    const storedMs = Math.max(modifiedAt.getTime(), signature.modifiedAt.getTime());
    if (await hasAttemptSince(vault, node, storedMs)) continue;

    requests.push({ ...document.value, dueAt: new Date(storedMs + FORGET_WAIT_DAYS * DAY_MS) });
  }
  return requests;
}

/** Even a run that fails shows that the node is enabled again. Its slot may have begun a whole interval earlier. */
async function hasAttemptSince(vault: Vault, node: string, sinceMs: number): Promise<boolean> {
  const prefix = getLeasesPrefix(node);
  const earliestSlot = toSlot(new Date(sinceMs - FORGET_WAIT_DAYS * DAY_MS));

  for await (const { modifiedAt } of vault.list(prefix, `${prefix}${earliestSlot}`))
    if (modifiedAt.getTime() > sinceMs) return true;
  return false;
}
