import type { DeliveryReceipt } from '#core/members/delivery.ts';
import { getProtocol } from '#protocols/registry.ts';
import { getSignatureKey } from '#vault/layout/layout.ts';
import { verifyVault } from '#vault/verify/verify.ts';
import type { DeliveryModel } from './delivery-model.ts';
import { sharedToySigner } from './toy-deliveries.ts';

/** Verifies the delivery receipts with the public key, and returns the findings. */
export async function checkReceiptsVerify({ vault }: DeliveryModel): Promise<string[]> {
  const publicKeys = [await sharedToySigner.publicKeyPem()];
  const { members } = await verifyVault({ vault, publicKeys, lookupProtocol: getProtocol, depth: 'structure' });
  if (members.length === 0) return ['there is nothing to prove'];
  return members.flatMap(({ findings }) => findings.map(({ code, text }) => `${code}: ${text}`));
}

/** Checks that a member's receipts form a signed chain without gaps, and list exactly the objects that it holds. */
export function checkReceiptInvariants(model: DeliveryModel, id: string, atRest: boolean): string[] {
  const broken: string[] = [];
  const { since } = model.member(id);
  const receipts = [...model.vault.objects.keys()]
    .filter((key) => key.startsWith(`deliveries/${id}/`) && key.endsWith('.json'))
    .toSorted()
    .map((key) => ({ key, ...model.json<DeliveryReceipt>(key) }));
  const listed = new Set<string>();
  let objects = 0;
  for (const [at, { value, key, sha256 }] of receipts.entries()) {
    if (value.seq !== at + 1) broken.push(`${key} is number ${at + 1}`);
    if (value.previous !== (receipts[at - 1]?.sha256 ?? null)) broken.push(`${key} does not follow the one before`);
    if (!model.vault.objects.has(getSignatureKey(key, sha256))) broken.push(`${key} is not signed`);
    if (value.since !== since) continue;
    objects += value.delivered.length;
    if (value.totals.objects !== objects) broken.push(`${key} counts ${value.totals.objects} objects, not ${objects}`);
    for (const each of value.delivered) listed.add(each.key);
  }
  const stored = model.placeOf(id).objects;
  const invented = [...listed].filter((key) => !stored.has(key));
  if (invented.length > 0) broken.push(`receipts of ${id} list what is not there: ${invented[0]}`);
  // The next delivery lists a file whose response was lost, unless the member has turned chain files off.
  const mustBeListed = (key: string) => model.member(id).chainFiles !== false || !key.endsWith('.rlp');
  const unlisted = [...stored.keys()].filter((key) => !listed.has(key) && mustBeListed(key));
  if (atRest && unlisted.length > 0) broken.push(`receipts of ${id} do not list ${unlisted[0]}`);
  return broken;
}
