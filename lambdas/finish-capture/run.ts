import type { Captures } from '#core/ports.ts';
import { CaptureFailed, EndReceipt, StartReceipt } from '#core/sets/receipts.ts';
import type { InputOf, OutputOf } from '#core/step.ts';
import { getReceiptKey } from '#vault/layout/layout.ts';
import { putDocumentIfAbsent, readDocument } from '#vault/logs/documents.ts';
import { confirmLease, type LeasePorts } from '#vault/records/leases.ts';
import type { finishCapture } from './contract.ts';

export interface FinishCapturePorts extends LeasePorts {
  readonly captures: Pick<Captures, 'finish'>;
}

export async function run(
  { ticket, handle }: InputOf<typeof finishCapture>,
  ports: FinishCapturePorts,
): Promise<OutputOf<typeof finishCapture>> {
  const { network, node, slot, fence, component } = ticket;
  const captured = await ports.captures.finish(handle);
  const start = await readDocument(ports.vault, getReceiptKey(ticket, component, 'start'), StartReceipt);
  if (start === undefined) {
    throw new CaptureFailed(
      `${component} ended, but its start receipt is missing`,
      'Verify the vault, then run again.',
    );
  }
  await confirmLease(ports, ticket);
  const format = 'ledgerhold/receipt-end/1';
  const receipt = EndReceipt.parse({ format, network, node, slot, fence, component, start: start.sha256, ...captured });
  const key = getReceiptKey(ticket, component, 'end');
  const { won, sha256: end } = await putDocumentIfAbsent(ports.vault, key, receipt);
  if (won) return { component, end };
  // An earlier call whose response was lost wrote the receipt. Use the stored receipt; its timestamps may differ.
  return { component, end: (await readDocument(ports.vault, key, EndReceipt))?.sha256 ?? end };
}
